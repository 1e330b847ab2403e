package dev.fencepost.orms;

import jakarta.persistence.Cacheable;
import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import jakarta.persistence.MappedSuperclass;
import jakarta.persistence.Version;

/** A row of either table. */
@MappedSuperclass
abstract class Account {
  @Id int id;
  int balance;

  @Entity(name = "plain")
  @Cacheable
  static class Plain extends Account {}

  @Entity(name = "versioned")
  @Cacheable
  static class Versioned extends Account {
    @Version int version;
  }

  static Class<? extends Account> typeOf(String table) {
    return table.equals("versioned") ? Versioned.class : Plain.class;
  }
}
