<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- The tools of the first release of Apache Kafka with dead letters. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>holdfast.test</groupId><artifactId>share-tools</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>4.4.0</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>4.4.0</version></dependency>
  </dependencies>
</project>
