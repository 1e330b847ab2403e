package fencepost

// Version is the release of Fencepost that this client belongs to.
const Version = "0.9.0"
