package dev.fencepost.fenced;

import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** The beans that Spring Boot creates for JPA. */
record Jpa(EntityManagerFactory factory, JpaTransactionManager manager, EntityManager entities) {
  static Jpa start(DataSource source, Map<String, ?> properties, Class<?>... types) {
    var bean = new LocalContainerEntityManagerFactoryBean();
    bean.setDataSource(source);
    bean.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
    bean.setManagedTypes(PersistenceManagedTypes.of(Stream.of(types).map(Class::getName).toArray(String[]::new)));
    bean.setJpaPropertyMap(properties);
    bean.afterPropertiesSet();
    var factory = bean.getObject();
    return new Jpa(factory, new JpaTransactionManager(factory), SharedEntityManagerCreator.createSharedEntityManager(factory));
  }

  /** Does what {@code spring.jpa.open-in-view} does around a request. */
  <T> T inView(Callable<T> request) throws Exception {
    try (var view = factory.createEntityManager()) {
      TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(view));
      return request.call();
    } finally {
      TransactionSynchronizationManager.unbindResource(factory);
    }
  }
}
