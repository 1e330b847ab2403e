"""A gRPC client on `h2`. It runs on the engine's thread, and has no native state that a fork could break."""
