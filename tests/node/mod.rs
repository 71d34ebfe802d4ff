//! Tests a complete node with its own data, through its real ports.

mod missed_notices;
mod sign_in;
