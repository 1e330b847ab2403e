module fencepost.invalid/fencepost

go 1.23
