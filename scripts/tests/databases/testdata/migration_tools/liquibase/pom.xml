<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.remit.tests</groupId>
  <artifactId>liquibase</artifactId>
  <version>0</version>
  <build>
    <plugins>
      <plugin>
        <groupId>org.liquibase</groupId>
        <artifactId>liquibase-maven-plugin</artifactId>
        <!-- Version 5 is not open source. -->
        <version>4.33.0</version>
        <configuration>
          <url>${env.JDBC_URL}</url>
          <changeLogFile>changelog.yaml</changeLogFile>
        </configuration>
        <dependencies>
          <dependency>
            <groupId>org.postgresql</groupId>
            <artifactId>postgresql</artifactId>
            <version>42.7.15</version>
          </dependency>
        </dependencies>
      </plugin>
    </plugins>
  </build>
</project>
