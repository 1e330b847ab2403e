// This module tests sqlfence with real drivers, so that the client's own module needs none.
module fencepost.invalid/drivertest

go 1.23

require (
	fencepost.invalid/fencepost v0.0.0
	github.com/go-sql-driver/mysql v1.9.3
	github.com/lib/pq v1.12.3
)

require filippo.io/edwards25519 v1.1.0 // indirect

replace fencepost.invalid/fencepost => ../..
