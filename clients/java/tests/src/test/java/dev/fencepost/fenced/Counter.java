package dev.fencepost.fenced;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import jakarta.persistence.Table;

/** A row of the suite's protected table. It has no version, so only the guard can prevent a lost update. */
@Entity
@Table(name = "counters")
class Counter {
  @Id int id;
  int n;
}
