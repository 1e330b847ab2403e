package dev.fencepost.jdbc;

import jakarta.persistence.EntityManagerFactory;
import java.sql.SQLException;
import org.hibernate.ConnectionReleaseMode;
import org.hibernate.Version;
import org.hibernate.engine.spi.SessionImplementor;
import org.springframework.dao.support.DataAccessUtils;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** The steps that {@code fenced} adds for Hibernate. This class is loaded only if the application has it. */
final class JpaCall extends SpringCall {
  private final JpaTransactionManager jpa;
  /** It is null unless the thread has a session that outlasts the call. */
  private OpenView view;
  private SessionRules rules;

  private JpaCall(JpaTransactionManager jpa) {
    super(jpa, jpa.getDataSource());
    this.jpa = jpa;
  }

  static boolean supports(PlatformTransactionManager manager) {
    return manager instanceof JpaTransactionManager jpa && jpa.getDataSource() != null;
  }

  static SpringCall create(PlatformTransactionManager manager) {
    Library.HIBERNATE.require(Version.getVersionString());
    return new JpaCall((JpaTransactionManager) manager);
  }

  /** Outside a transaction, only an open view has a holder. */
  private EntityManagerHolder holder() {
    return (EntityManagerHolder) TransactionSynchronizationManager.getResource(jpa.getResourceFactory());
  }

  private SessionImplementor session() {
    return holder().getEntityManager().unwrap(SessionImplementor.class);
  }

  @Override
  boolean keepsConnection() {
    try {
      var handling = session().getJdbcCoordinator().getLogicalConnection().getConnectionHandlingMode();
      return handling.getReleaseMode() == ConnectionReleaseMode.ON_CLOSE;
    } catch (LinkageError _) {
      // The guard then commits by itself, which is safe in either mode.
      return false;
    }
  }

  @Override
  void beforeCall() throws SQLException {
    var holder = holder();
    if (holder == null) return;
    // A manager without synchronization does not announce its transaction to the thread.
    if (SessionRules.isInTransaction(holder.getEntityManager())) throw OpenTransaction.rejection();
    view = new OpenView((EntityManagerFactory) jpa.getResourceFactory(), holder);
  }

  @Override
  void beforeWork() {
    rules = new SessionRules(session());
  }

  @Override
  void flush() {
    rules.requireUnbroken();
    if (view != null) view.requireUnchanged();
    try {
      session().flush();
    } catch (RuntimeException error) {
      throw DataAccessUtils.translateIfNecessary(error, jpa.getJpaDialect());
    }
  }

  @Override
  void afterWork() {
    if (rules != null) rules.close();
  }

  @Override
  void afterCall() {
    afterWork();
    if (view != null) view.close();
  }
}
