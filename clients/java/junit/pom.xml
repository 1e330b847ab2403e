<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>dev.fencepost</groupId>
    <artifactId>fencepost-parent</artifactId>
    <version>0.9.0</version>
  </parent>
  <artifactId>fencepost-junit</artifactId>
  <description>A JUnit extension that runs a temporary cluster</description>

  <properties>
    <module.name>fencepost.junit</module.name>
  </properties>

  <dependencies>
    <dependency>
      <groupId>dev.fencepost</groupId>
      <artifactId>fencepost</artifactId>
      <version>${project.version}</version>
    </dependency>
    <dependency>
      <groupId>com.google.code.gson</groupId>
      <artifactId>gson</artifactId>
      <version>2.15.0</version>
    </dependency>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter-api</artifactId>
      <version>${junit.version}</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>
</project>
