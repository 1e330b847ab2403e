// This module tests sqlfence with real drivers, so that the client's own module needs none. The drivers come from
// Debian: apt-get install golang-github-lib-pq-dev golang-github-go-sql-driver-mysql-dev
module fencepost.invalid/drivertest

go 1.23

require (
	fencepost.invalid/fencepost v0.0.0
	github.com/go-sql-driver/mysql v1.5.0
	github.com/lib/pq v1.10.7
)

replace (
	fencepost.invalid/fencepost => ../..
	github.com/go-sql-driver/mysql => /usr/share/gocode/src/github.com/go-sql-driver/mysql
	github.com/lib/pq => /usr/share/gocode/src/github.com/lib/pq
)
