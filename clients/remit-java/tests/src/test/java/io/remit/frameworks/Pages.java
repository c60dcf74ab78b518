package io.remit.frameworks;

import static io.remit.frameworks.Types.PAGE_READ;

import io.remit.client.Authorizer;
import io.remit.client.Subject;
import io.remit.spring.AllowAnonymous;
import io.remit.spring.Authorizers;
import io.remit.spring.HideDenials;
import io.remit.spring.jpa.EntityBinding;
import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import java.net.URI;
import java.security.Principal;
import java.util.List;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.data.domain.Sort;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.data.jpa.repository.JpaSpecificationExecutor;
import org.springframework.data.jpa.repository.config.EnableJpaRepositories;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.security.access.prepost.PreAuthorize;
import org.springframework.security.authentication.UsernamePasswordAuthenticationToken;
import org.springframework.security.config.Customizer;
import org.springframework.security.config.annotation.web.builders.HttpSecurity;
import org.springframework.security.web.SecurityFilterChain;
import org.springframework.security.web.authentication.preauth.RequestHeaderAuthenticationFilter;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RestController;

/** The application of scripts/tests/frameworks, whose README describes the routes. */
@SpringBootApplication
@EnableJpaRepositories(considerNestedRepositories = true)
public class Pages {
  private static final String READS_PAGE = "hasPermission(T(io.remit.client.Resource).of('/ws/' + #ws + '/page/' + #id), 'page.read')";

  @Entity(name = "pages")
  static class Page {
    @Id Integer id;
    int workspaceId;
  }

  interface Repository extends JpaRepository<Page, Integer>, JpaSpecificationExecutor<Page> {
    List<Page> findByWorkspaceIdOrderById(int workspaceId);
  }

  @RestController
  static class Routes {
    @Autowired Repository pages;
    @Autowired EntityBinding<Page, Types.PageRow> binding;
    @Autowired Authorizer authz;
    @Autowired Authorizers authorizers;
    @Autowired JdbcTemplate jdbc;
    @Autowired ByHand byHand;

    @GetMapping("/ws/{ws}/guarded/{id}")
    @PreAuthorize(READS_PAGE)
    void guarded(@PathVariable String ws, @PathVariable String id) {
      authz.require(binding.on(PAGE_READ, pages.findById(Integer.valueOf(id)).orElseThrow()));
    }

    @GetMapping("/ws/{ws}/pages/{id}")
    @Transactional
    void row(@PathVariable int id) throws InterruptedException {
      Page page = pages.findById(id).orElseThrow();
      Thread.sleep(20);
      authz.require(binding.on(PAGE_READ, page));
    }

    @GetMapping("/ws/{ws}/hidden/{id}")
    @PreAuthorize(READS_PAGE)
    @HideDenials
    void hidden(@PathVariable int ws, @PathVariable int id) {}

    @GetMapping("/ws/{ws}/public/{id}")
    @PreAuthorize(READS_PAGE)
    @AllowAnonymous
    void open(@PathVariable int ws, @PathVariable int id) {}

    @GetMapping("/ws/{ws}/pages")
    List<Integer> list(@PathVariable int ws) {
      var readable = authz.listFilter(PAGE_READ.below("/ws/" + ws));
      return pages.findAll(binding.rows(readable), Sort.by("id")).stream().map(page -> page.id).toList();
    }

    @GetMapping("/jobs/{user}/{ws}/{id}")
    boolean job(@PathVariable String user, @PathVariable int id) {
      return authorizers.forJob(Subject.of("user:" + user)).check(binding.onId(PAGE_READ, id));
    }

    @GetMapping("/ws/{ws}/checked/{id}")
    void checked(@PathVariable int id) {
      authz.require(binding.on(PAGE_READ, pages.findById(id).orElseThrow()));
    }

    @GetMapping("/ws/{ws}/by-hand/{id}")
    void rowByHand(@PathVariable int id, Principal user) {
      Page page = pages.findById(id).orElseThrow();
      byHand.require(user.getName(), page.workspaceId, page.id);
    }

    @GetMapping("/ws/{ws}/by-hand")
    List<Integer> listByHand(@PathVariable int ws, Principal user) {
      int readable = byHand.readableWorkspace(user.getName(), ws);
      return pages.findByWorkspaceIdOrderById(readable).stream().map(page -> page.id).toList();
    }

    @GetMapping("/health")
    void health() {
      jdbc.execute("SELECT 1");
    }
  }

  @Bean
  EntityBinding<Page, Types.PageRow> binding() {
    return EntityBinding.of(Page.class, Types.PAGE);
  }

  /** Trusts the header X-User. Basic authentication provides the 401. */
  @Bean
  SecurityFilterChain security(HttpSecurity http) throws Exception {
    var header = new RequestHeaderAuthenticationFilter();
    header.setPrincipalRequestHeader("X-User");
    header.setExceptionIfHeaderMissing(false);
    header.setAuthenticationManager(claim -> UsernamePasswordAuthenticationToken.authenticated(claim.getName(), null, List.of()));
    return http.addFilter(header).httpBasic(Customizer.withDefaults()).build();
  }

  public static void main(String[] args) {
    URI database = URI.create(System.getenv("DATABASE_URL"));
    SpringApplication.run(Pages.class,
        "--server.address=127.0.0.1",
        "--server.port=" + System.getenv("PORT"),
        "--logging.config=classpath:logback-console.xml",
        "--spring.datasource.url=jdbc:postgresql://" + database.getHost() + ":" + database.getPort() + database.getPath(),
        "--spring.datasource.username=" + database.getUserInfo(),
        "--spring.datasource.hikari.maximum-pool-size=3",
        "--remit.freshness.enabled=" + (System.getenv("NO_MAPPING") == null));
  }
}
