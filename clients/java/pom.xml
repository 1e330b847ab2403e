<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>

  <groupId>dev.fencepost</groupId>
  <artifactId>fencepost-parent</artifactId>
  <version>0.9.0</version>
  <packaging>pom</packaging>

  <licenses>
    <license>
      <name>Apache-2.0</name>
    </license>
  </licenses>

  <modules>
    <module>client</module>
    <module>junit</module>
    <module>shedlock</module>
    <module>spring-boot-starter</module>
  </modules>

  <properties>
    <!-- Applications on Java 17 use the libraries, and install them with that JDK. -->
    <maven.compiler.release>17</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <grpc.version>1.86.0</grpc.version>
    <opentelemetry.version>1.69.1</opentelemetry.version>
    <protobuf.version>4.37.1</protobuf.version>
    <shedlock.version>7.12.0</shedlock.version>
    <!--
      Applications provide these libraries. Code that is compiled for a newer major version can link to methods that
      an older one lacks, so each stays on a major version of Spring Boot 3.5. The tests use the latest releases.
    -->
    <hibernate.version>6.6.59.Final</hibernate.version>
    <jedis.version>6.2.0</jedis.version>
    <junit.version>5.14.5</junit.version>
    <lettuce.version>6.9.0.RELEASE</lettuce.version>
    <spring.version>6.2.19</spring.version>
    <spring-boot.version>3.5.16</spring-boot.version>
  </properties>

  <dependencies>
    <!--
      Only compilers need the annotations. Public types are @NullMarked, and NullAway checks the marked code. A method
      of 0.4.0 with a reference parameter is unmarked, because Kotlin would reject a nullable argument that it used to
      accept. So is a method or record with a generic result, which Kotlin code may assign to an Optional<T?>.
      A class with a generic method marks its other methods singly, because Kotlin ignores a method's
      @NullUnmarked for its type parameters.
    -->
    <dependency>
      <groupId>org.jspecify</groupId>
      <artifactId>jspecify</artifactId>
      <version>1.0.1</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>

  <build>
    <pluginManagement>
      <plugins>
        <plugin>
          <artifactId>maven-enforcer-plugin</artifactId>
          <version>3.8.0</version>
          <executions>
            <!-- The profiles "check" and "release" bind this to a phase. An installation also works with older tools. -->
            <execution>
              <id>toolchain</id>
              <phase>none</phase>
              <goals>
                <goal>enforce</goal>
              </goals>
              <configuration>
                <rules>
                  <requireJavaVersion>
                    <version>25</version>
                  </requireJavaVersion>
                  <requireMavenVersion>
                    <version>3.10</version>
                  </requireMavenVersion>
                </rules>
              </configuration>
            </execution>
          </executions>
        </plugin>
      </plugins>
    </pluginManagement>
    <plugins>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>3.16.0</version>
      </plugin>
      <plugin>
        <artifactId>maven-install-plugin</artifactId>
        <version>3.2.0</version>
      </plugin>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <version>3.5.1</version>
        <configuration>
          <archive>
            <manifestEntries>
              <!-- Each name is the one that the JDK derives from the file's name, which programs may already require. -->
              <Automatic-Module-Name>${module.name}</Automatic-Module-Name>
            </manifestEntries>
          </archive>
        </configuration>
      </plugin>
      <plugin>
        <artifactId>maven-resources-plugin</artifactId>
        <version>3.5.0</version>
      </plugin>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <version>3.7.0</version>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- scripts/release/maven.js deploys to a folder. -->
    <profile>
      <id>release</id>
      <build>
        <plugins>
          <plugin>
            <artifactId>maven-enforcer-plugin</artifactId>
            <executions>
              <execution>
                <id>toolchain</id>
                <phase>validate</phase>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <artifactId>maven-deploy-plugin</artifactId>
            <version>3.2.0</version>
          </plugin>
          <plugin>
            <artifactId>maven-javadoc-plugin</artifactId>
            <version>3.12.0</version>
            <configuration>
              <excludePackageNames>dev.fencepost.internal:dev.fencepost.v1</excludePackageNames>
              <!-- The profile "check" lints the comments. -->
              <doclint>none</doclint>
              <detectOfflineLinks>false</detectOfflineLinks>
            </configuration>
            <executions>
              <execution>
                <goals>
                  <goal>jar</goal>
                </goals>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <artifactId>maven-source-plugin</artifactId>
            <version>3.5.0</version>
            <executions>
              <execution>
                <goals>
                  <goal>jar-no-fork</goal>
                </goals>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
    <!-- An installation needs neither the tests nor the linter, and a new JDK's warnings must not fail it. -->
    <profile>
      <id>check</id>
      <modules>
        <module>tests</module>
      </modules>
      <build>
        <plugins>
          <plugin>
            <artifactId>maven-enforcer-plugin</artifactId>
            <executions>
              <execution>
                <id>toolchain</id>
                <phase>validate</phase>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <artifactId>maven-compiler-plugin</artifactId>
            <configuration>
              <compilerArgs>
                <arg>-Xlint:all</arg>
                <arg>-Werror</arg>
                <arg>-Xdoclint:all,-missing</arg>
                <arg>-Xdoclint/package:-dev.fencepost.v1</arg>
                <arg>-XDcompilePolicy=simple</arg>
                <arg>--should-stop=ifError=FLOW</arg>
                <!-- Many futures here are only signals. Their stages have no result, and sets hold them by identity. -->
                <arg>-Xplugin:ErrorProne -XepExcludedPaths:.*/generated-sources/.* -Xep:FutureReturnValueIgnored:OFF -Xep:CollectionUndefinedEquality:OFF -Xep:RemoveUnusedImports:WARN -XepOpt:NullAway:OnlyNullMarked -XepOpt:NullAway:JSpecifyMode</arg>
              </compilerArgs>
              <annotationProcessorPaths>
                <path>
                  <groupId>com.google.errorprone</groupId>
                  <artifactId>error_prone_core</artifactId>
                  <version>2.54.0</version>
                </path>
                <path>
                  <groupId>com.uber.nullaway</groupId>
                  <artifactId>nullaway</artifactId>
                  <version>0.14.4</version>
                </path>
              </annotationProcessorPaths>
            </configuration>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
