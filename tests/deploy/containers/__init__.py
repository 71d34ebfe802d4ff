"""The launcher of the `containers` stage: a container engine, images and a Kubernetes cluster that belong to one test run."""
