<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>dev.fencepost</groupId>
    <artifactId>fencepost-parent</artifactId>
    <version>0.8.0</version>
  </parent>
  <artifactId>fencepost</artifactId>
  <description>The Fencepost client and its guards</description>

  <properties>
    <module.name>fencepost</module.name>
  </properties>

  <dependencies>
    <!-- The jar contains gRPC, and the published pom omits it. "optional" hides it from the other modules too. -->
    <dependency>
      <groupId>io.grpc</groupId>
      <artifactId>grpc-netty-shaded</artifactId>
      <version>${grpc.version}</version>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>io.grpc</groupId>
      <artifactId>grpc-protobuf</artifactId>
      <version>${grpc.version}</version>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>io.grpc</groupId>
      <artifactId>grpc-stub</artifactId>
      <version>${grpc.version}</version>
      <optional>true</optional>
    </dependency>
    <!-- gRPC asks for protobuf 3, whose use of sun.misc.Unsafe makes JDK 24 and later print a warning. -->
    <dependency>
      <groupId>com.google.protobuf</groupId>
      <artifactId>protobuf-java</artifactId>
      <version>${protobuf.version}</version>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>org.springframework</groupId>
      <artifactId>spring-jdbc</artifactId>
      <version>${spring.version}</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>org.springframework</groupId>
      <artifactId>spring-orm</artifactId>
      <version>${spring.version}</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>org.hibernate.orm</groupId>
      <artifactId>hibernate-core</artifactId>
      <version>${hibernate.version}</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>redis.clients</groupId>
      <artifactId>jedis</artifactId>
      <version>${jedis.version}</version>
      <scope>provided</scope>
      <exclusions>
        <!-- The jar must contain the version that gRPC asks for. -->
        <exclusion>
          <groupId>com.google.code.gson</groupId>
          <artifactId>gson</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
    <dependency>
      <groupId>io.lettuce</groupId>
      <artifactId>lettuce-core</artifactId>
      <version>${lettuce.version}</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>io.opentelemetry</groupId>
      <artifactId>opentelemetry-api</artifactId>
      <version>${opentelemetry.version}</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>

  <build>
    <resources>
      <resource>
        <directory>src/main/resources</directory>
      </resource>
      <!-- The Go module has the guards' SQL and Lua committed, because Go has no build step. -->
      <resource>
        <directory>../../go/sqlfence/fencing</directory>
        <targetPath>dev/fencepost/fencing</targetPath>
      </resource>
      <resource>
        <directory>../../go/redisfence/fencing</directory>
        <targetPath>dev/fencepost/fencing</targetPath>
      </resource>
    </resources>
    <plugins>
      <!-- Maven skips a missing folder of resources, and the guards of such a jar would fail only at run time. -->
      <plugin>
        <artifactId>maven-enforcer-plugin</artifactId>
        <executions>
          <execution>
            <goals>
              <goal>enforce</goal>
            </goals>
            <configuration>
              <rules>
                <!-- The rule requireFilesExist rejects a path with "..". -->
                <requireFilesSize>
                  <minsize>1</minsize>
                  <maxsize>100000000</maxsize>
                  <message>The build needs the folders clients/go and proto. Build in a whole clone, or use the jar of a release.</message>
                  <files>
                    <file>${project.basedir}/../../go/sqlfence/fencing/postgres.sql</file>
                    <file>${project.basedir}/../../go/sqlfence/fencing/mysql.sql</file>
                    <file>${project.basedir}/../../go/sqlfence/fencing/mysql-grant.sql</file>
                    <file>${project.basedir}/../../go/sqlfence/fencing/mysql-installed.sql</file>
                    <file>${project.basedir}/../../go/redisfence/fencing/redis.lua</file>
                    <file>${project.basedir}/../../../proto/fencepost/v1/lease.proto</file>
                  </files>
                </requireFilesSize>
              </rules>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>io.github.ascopes</groupId>
        <artifactId>protobuf-maven-plugin</artifactId>
        <version>5.1.14</version>
        <configuration>
          <protoc>${protobuf.version}</protoc>
          <sourceDirectories>
            <sourceDirectory>${project.basedir}/../../../proto/fencepost/v1</sourceDirectory>
          </sourceDirectories>
          <includes>
            <include>lease.proto</include>
          </includes>
          <ignoreProjectDependencies>true</ignoreProjectDependencies>
          <plugins>
            <plugin kind="binary-maven">
              <groupId>io.grpc</groupId>
              <artifactId>protoc-gen-grpc-java</artifactId>
              <version>${grpc.version}</version>
            </plugin>
          </plugins>
        </configuration>
        <executions>
          <execution>
            <goals>
              <goal>generate</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <configuration>
          <!-- A second build would otherwise start from the relocated jar of the first. -->
          <forceCreation>true</forceCreation>
        </configuration>
      </plugin>
      <!-- A private copy of gRPC and protobuf cannot conflict with the versions of an application. -->
      <plugin>
        <artifactId>maven-shade-plugin</artifactId>
        <version>3.6.2</version>
        <configuration>
          <dependencyReducedPomLocation>${project.build.directory}/published-pom.xml</dependencyReducedPomLocation>
          <artifactSet>
            <!-- META-INF/fencepost/NOTICE.txt credits each of these. -->
            <includes>
              <include>com.google.code.gson:gson</include>
              <include>com.google.errorprone:error_prone_annotations</include>
              <include>com.google.guava:*</include>
              <include>com.google.protobuf:protobuf-java</include>
              <include>io.grpc:*</include>
              <include>io.perfmark:perfmark-api</include>
            </includes>
          </artifactSet>
          <relocations>
            <relocation>
              <pattern>com.google.</pattern>
              <shadedPattern>dev.fencepost.shaded.com.google.</shadedPattern>
            </relocation>
            <relocation>
              <pattern>io.grpc.</pattern>
              <shadedPattern>dev.fencepost.shaded.io.grpc.</shadedPattern>
            </relocation>
            <relocation>
              <pattern>io.perfmark.</pattern>
              <shadedPattern>dev.fencepost.shaded.io.perfmark.</shadedPattern>
            </relocation>
            <!-- An application may generate its own stubs from lease.proto. -->
            <relocation>
              <pattern>dev.fencepost.v1.</pattern>
              <shadedPattern>dev.fencepost.shaded.v1.</shadedPattern>
            </relocation>
          </relocations>
          <filters>
            <filter>
              <artifact>*:*</artifact>
              <!-- Any other file could replace one of the application's, when that is packed as one jar. -->
              <includes>
                <include>com/**</include>
                <include>dev/**</include>
                <include>io/**</include>
                <include>META-INF/fencepost/**</include>
                <include>META-INF/maven/**</include>
                <include>META-INF/services/io.grpc.*</include>
              </includes>
              <excludes>
                <!-- Without these and their native libraries, gRPC uses the JDK's sockets and TLS. -->
                <exclude>**/netty/channel/epoll/**</exclude>
                <exclude>**/netty/internal/tcnative/**</exclude>
                <!-- gRPC uses neither, and they contain code under further licences. -->
                <exclude>**/netty/handler/codec/compression/**</exclude>
                <exclude>**/netty/handler/codec/http/websocketx/**</exclude>
              </excludes>
            </filter>
          </filters>
          <transformers>
            <transformer implementation="org.apache.maven.plugins.shade.resource.ManifestResourceTransformer"/>
            <transformer implementation="org.apache.maven.plugins.shade.resource.ServicesResourceTransformer"/>
          </transformers>
        </configuration>
        <executions>
          <execution>
            <goals>
              <goal>shade</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
