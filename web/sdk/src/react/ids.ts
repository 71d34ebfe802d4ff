// Recognises room and user ids. One malformed id would make the server reject a list that other components share.

export const isId = (id: string | null | undefined): id is string => /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(id ?? '');
