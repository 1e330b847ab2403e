<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>dev.fencepost</groupId>
    <artifactId>fencepost-parent</artifactId>
    <version>0.9.0</version>
  </parent>
  <artifactId>fencepost-shedlock</artifactId>
  <description>A ShedLock provider that gives the job its lease</description>

  <properties>
    <module.name>fencepost.shedlock</module.name>
  </properties>

  <dependencies>
    <dependency>
      <groupId>dev.fencepost</groupId>
      <artifactId>fencepost</artifactId>
      <version>${project.version}</version>
    </dependency>
    <dependency>
      <groupId>net.javacrumbs.shedlock</groupId>
      <artifactId>shedlock-core</artifactId>
      <version>${shedlock.version}</version>
    </dependency>
  </dependencies>
</project>
