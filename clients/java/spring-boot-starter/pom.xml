<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>dev.fencepost</groupId>
    <artifactId>fencepost-parent</artifactId>
    <version>0.9.0</version>
  </parent>
  <artifactId>fencepost-spring-boot-starter</artifactId>
  <description>The client, the guard, the ShedLock provider and a health indicator for Spring Boot</description>

  <properties>
    <module.name>fencepost.spring.boot.starter</module.name>
  </properties>

  <dependencies>
    <dependency>
      <groupId>dev.fencepost</groupId>
      <artifactId>fencepost</artifactId>
      <version>${project.version}</version>
    </dependency>
    <!-- The application decides whether it has ShedLock, and which version. -->
    <dependency>
      <groupId>dev.fencepost</groupId>
      <artifactId>fencepost-shedlock</artifactId>
      <version>${project.version}</version>
      <exclusions>
        <exclusion>
          <groupId>net.javacrumbs.shedlock</groupId>
          <artifactId>shedlock-core</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
    <dependency>
      <groupId>net.javacrumbs.shedlock</groupId>
      <artifactId>shedlock-core</artifactId>
      <version>${shedlock.version}</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>org.springframework.boot</groupId>
      <artifactId>spring-boot-autoconfigure</artifactId>
      <version>${spring-boot.version}</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>org.springframework.boot</groupId>
      <artifactId>spring-boot-health</artifactId>
      <version>${spring-boot.version}</version>
      <scope>provided</scope>
    </dependency>
    <!-- The health API has these annotations, and javac warns if they are missing. -->
    <dependency>
      <groupId>com.fasterxml.jackson.core</groupId>
      <artifactId>jackson-annotations</artifactId>
      <version>2.23</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>org.springframework</groupId>
      <artifactId>spring-jdbc</artifactId>
      <version>${spring.version}</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>io.opentelemetry</groupId>
      <artifactId>opentelemetry-api</artifactId>
      <version>${opentelemetry.version}</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>
</project>
