<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.github.remit-io</groupId>
    <artifactId>remit-parent</artifactId>
    <version>0.1.0</version>
  </parent>
  <artifactId>remit-stubs</artifactId>
  <description>The generated gRPC stubs of remit's API</description>

  <dependencies>
    <dependency>
      <groupId>io.grpc</groupId>
      <artifactId>grpc-protobuf</artifactId>
      <version>${grpc.version}</version>
    </dependency>
    <dependency>
      <groupId>io.grpc</groupId>
      <artifactId>grpc-stub</artifactId>
      <version>${grpc.version}</version>
    </dependency>
  </dependencies>

  <properties>
    <maven.javadoc.skip>true</maven.javadoc.skip>
  </properties>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <!-- Generated code is not linted. -->
        <configuration combine.self="override">
          <proc>none</proc>
        </configuration>
      </plugin>
      <plugin>
        <!-- Imports start with "proto/", and protoc must not scan the whole repository. -->
        <artifactId>maven-resources-plugin</artifactId>
        <executions>
          <execution>
            <phase>initialize</phase>
            <goals>
              <goal>copy-resources</goal>
            </goals>
            <configuration>
              <outputDirectory>${project.build.directory}/api/proto</outputDirectory>
              <resources>
                <resource>
                  <directory>../../../proto</directory>
                  <includes>
                    <include>*/v1/*.proto</include>
                  </includes>
                  <excludes>
                    <exclude>node/</exclude>
                    <exclude>replica/</exclude>
                  </excludes>
                </resource>
              </resources>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>io.github.ascopes</groupId>
        <artifactId>protobuf-maven-plugin</artifactId>
        <version>3.10.3</version>
        <configuration>
          <!-- As in grpc-java: this code runs with the protobuf runtimes 3.25 and 4. -->
          <protocVersion>3.25.9</protocVersion>
          <embedSourcesInClassOutputs>false</embedSourcesInClassOutputs>
          <sourceDirectories>
            <sourceDirectory>${project.build.directory}/api</sourceDirectory>
          </sourceDirectories>
          <binaryMavenPlugins>
            <binaryMavenPlugin>
              <groupId>io.grpc</groupId>
              <artifactId>protoc-gen-grpc-java</artifactId>
              <version>${grpc.version}</version>
              <options>@generated=omit</options>
            </binaryMavenPlugin>
          </binaryMavenPlugins>
        </configuration>
        <executions>
          <execution>
            <goals>
              <goal>generate</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
