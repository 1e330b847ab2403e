module fencepost.invalid/fencepost

go 1.27.0
