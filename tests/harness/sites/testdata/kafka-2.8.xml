<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- The oldest source of a mirror. It brings ZooKeeper. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>holdfast.test</groupId><artifactId>kafka</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>2.8.2</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>1.7.36</version></dependency>
  </dependencies>
</project>
