import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { inspect } from "node:util"
import { NodeServices } from "@effect/platform-node"
import { ConfigProvider, Effect, Layer, Logger, Option, Redacted } from "effect"
import { assert, describe, it, onTestFinished } from "vitest"
import { readAddress } from "../../server/cli/client/address.ts"
import { readEnvironment } from "../../server/environment.ts"

const read = async (variables: Record<string, string>) => {
  const warnings: Array<string> = []
  const logger = Logger.make(({ message }) => void warnings.push(String(message)))
  const result = await Effect.runPromise(
    readEnvironment().pipe(
      Effect.match({
        onSuccess: (environment) => ({ environment, problems: [] as ReadonlyArray<string> }),
        onFailure: (error) => ({ environment: null, problems: "problems" in error ? error.problems : [error.message] }),
      }),
      Effect.provide(
        Layer.mergeAll(
          NodeServices.layer,
          ConfigProvider.layer(ConfigProvider.fromEnv({ env: variables, preserveEmptyStrings: true })),
          Logger.layer([logger]),
        ),
      ),
    ),
  )
  return { ...result, warnings }
}

const fileWith = (content: string | Buffer): string => {
  const folder = mkdtempSync(join(tmpdir(), "blockwatcher-secret-"))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, "secret"), content)
  return join(folder, "secret")
}

describe("a variable that ends in _FILE", () => {
  it("gives each secret, also from a file that Windows wrote", async () => {
    const secret = fileWith("0123456789abcdef".repeat(4))
    const { environment, warnings } = await read({
      BLOCKWATCHER_API_TOKEN: "",
      BLOCKWATCHER_API_TOKEN_FILE: secret,
      BLOCKWATCHER_CLUSTER_ADDRESS: "127.0.0.1:4100",
      BLOCKWATCHER_CLUSTER_SECRET_FILE: secret,
      BLOCKWATCHER_DATABASE_URL: `sqlite:${fileWith("")}`,
      BLOCKWATCHER_DATABASE_URL_FILE: fileWith("\ufeffpostgres://db.test/db\r\n"),
      BLOCKWATCHER_HEARTBEAT_URL_FILE: fileWith("\ufeffhttps://ping.test/a\r\n"),
    })
    assert.isEmpty(warnings)
    assert.strictEqual(Redacted.value(environment!.apiToken!), `file:${secret}`)
    assert.strictEqual(Redacted.value(environment!.heartbeatUrl!).href, "https://ping.test/a")
    assert.strictEqual(environment!.database.kind, "postgres")
    assert.isDefined(environment!.cluster)
  })

  it.each(["API_TOKEN", "CLUSTER_SECRET", "DATABASE_URL", "HEARTBEAT_URL"])(
    "refuses a bad file of %s",
    async (name) => {
      const twoLines = ["postgres", "https"].map((scheme) => fileWith(`${scheme}://a.test/s3cret\nmore`))
      for (const path of [fileWith("\n"), fileWith("a s3cret"), `${fileWith("")}.missing`, ...twoLines]) {
        const { problems } = await read({ BLOCKWATCHER_DATABASE_URL: "memory:", [`BLOCKWATCHER_${name}_FILE`]: path })
        assert.match(problems.join(), new RegExp(`^BLOCKWATCHER_${name}_FILE (?!.*s3cret)`))
      }
    },
  )

  it("does not leave the API open if it is empty", async () => {
    assert.lengthOf((await read({ BLOCKWATCHER_API_TOKEN_FILE: "" })).problems, 1)
    assert.isEmpty((await read({ BLOCKWATCHER_API_TOKEN_FILE: "", BLOCKWATCHER_API_TOKEN: "a" })).problems)
  })

  it("warns of a plain variable with another value", async () => {
    const file = { BLOCKWATCHER_API_TOKEN_FILE: fileWith("new\n") }
    assert.isEmpty((await read({ ...file, BLOCKWATCHER_API_TOKEN: "new" })).warnings)
    assert.match((await read({ ...file, BLOCKWATCHER_API_TOKEN: "old" })).warnings.join(), /does not replace/)
  })

  it("keeps the plain secrets that clients and servers of 0.7.0 use, even if its file is missing", async () => {
    const plain = "a".repeat(32)
    for (const path of [fileWith("b".repeat(32)), `${fileWith("")}.missing`]) {
      const { environment } = await read({
        BLOCKWATCHER_API_TOKEN: plain,
        BLOCKWATCHER_API_TOKEN_FILE: path,
        BLOCKWATCHER_CLUSTER_ADDRESS: "127.0.0.1:4100",
        BLOCKWATCHER_CLUSTER_SECRET: plain,
        BLOCKWATCHER_CLUSTER_SECRET_FILE: path,
        BLOCKWATCHER_DATABASE_URL: "postgres://db.test/db",
      })
      const { apiToken, cluster, ignored } = environment!
      assert.strictEqual(Redacted.value(cluster!.secret as Redacted.Redacted), plain)
      assert.strictEqual(Redacted.value(apiToken!), plain)
      assert.sameMembers([...ignored!.keys()], ["BLOCKWATCHER_API_TOKEN_FILE", "BLOCKWATCHER_CLUSTER_SECRET_FILE"])
    }
  })

  it("is not preferred to a database that may hold definitions", async () => {
    const { problems } = await read({
      BLOCKWATCHER_DATABASE_URL: `sqlite:${fileWith("damaged".repeat(100))}`,
      BLOCKWATCHER_DATABASE_URL_FILE: fileWith("memory:"),
    })
    assert.match(problems.join(), /may hold your definitions/)
  })
})

describe("the environment", () => {
  it("has a default for every variable, also for one that is set to nothing", async () => {
    const { environment } = await read({ BLOCKWATCHER_PORT: "", PATH: "/bin" })
    assert.deepEqual(environment, {
      database: { kind: "sqlite", path: "data/blockwatcher.db" },
      host: "127.0.0.1",
      port: 4000,
      pluginsDir: null,
      pluginsReload: true,
      seedsDir: null,
      journalDepth: 1024,
      feedRetention: 100_000,
      auditRetentionDays: 365,
      apiToken: null,
      tokensFile: null,
      mayBeOpen: false,
      allowedOrigins: [],
      scriptsDir: null,
      egressAllow: [],
      drainTimeoutMs: 20_000,
      heartbeatUrl: null,
      publicUrl: null,
      tracing: null,
    })
  })

  it("refuses an unusable proxy without showing it, if it is to be used", async () => {
    const proxy = { https_proxy: "socks5://me:s3cret@proxy.test" }
    assert.isEmpty((await read(proxy)).problems)
    const { problems } = await read({ ...proxy, NODE_USE_ENV_PROXY: "1" })
    assert.match(problems.join(), /^https_proxy is not the URL of an HTTP proxy(?!.*s3cret)/)
  })

  it("refuses a heartbeat URL without showing it", async () => {
    const { problems } = await read({ BLOCKWATCHER_HEARTBEAT_URL: "127.0.0.1/s3cret" })
    assert.deepEqual(problems, [
      "BLOCKWATCHER_HEARTBEAT_URL is a value that is not shown: expected an absolute http:// or https:// URL",
    ])
  })

  it("reads a public URL, and refuses one with a password without showing that", async () => {
    const { environment } = await read({ BLOCKWATCHER_PUBLIC_URL: "https://ops.example.com/watch/" })
    assert.strictEqual(environment?.publicUrl, "https://ops.example.com/watch")
    const { problems } = await read({ BLOCKWATCHER_PUBLIC_URL: "https://me:s3cret@ops.example.com" })
    assert.match(problems.join(), /^BLOCKWATCHER_PUBLIC_URL is "https:\/\/me:\*\*\*@ops.example.com": expected no user/)
  })

  it("is read from the BLOCKWATCHER_ variables", async () => {
    const { environment, warnings } = await read({
      BLOCKWATCHER_DATABASE_URL: "memory:",
      BLOCKWATCHER_HOST: "::1",
      BLOCKWATCHER_PORT: "0",
      BLOCKWATCHER_OPEN: "true",
      BLOCKWATCHER_PLUGINS_DIR: "plugins",
      BLOCKWATCHER_PLUGINS_RELOAD: "false",
      BLOCKWATCHER_SEEDS_DIR: "/",
      BLOCKWATCHER_JOURNAL_DEPTH: "5",
      BLOCKWATCHER_FEED_RETENTION: "6",
      BLOCKWATCHER_AUDIT_RETENTION_DAYS: "7",
      BLOCKWATCHER_API_TOKEN: "s3cret",
      BLOCKWATCHER_SCRIPTS_DIR: "/tmp",
      BLOCKWATCHER_EGRESS_ALLOW: "10.0.0.0/8, fd00::/8",
      BLOCKWATCHER_DRAIN_TIMEOUT_MS: "0",
      BLOCKWATCHER_DEVNET_URL: "http://127.0.0.1:8545",
      BLOCKWATCHER_DEVNET_URL_2: "http://127.0.0.1:8546",
    })
    assert.deepEqual(
      { ...environment, apiToken: Redacted.value(environment!.apiToken!) },
      {
        database: { kind: "memory" },
        host: "::1",
        port: 0,
        mayBeOpen: true,
        pluginsDir: "plugins",
        pluginsReload: false,
        seedsDir: "/",
        journalDepth: 5,
        feedRetention: 6,
        auditRetentionDays: 7,
        apiToken: "s3cret",
        tokensFile: null,
        allowedOrigins: [],
        scriptsDir: "/tmp",
        egressAllow: ["10.0.0.0/8", "fd00::/8"],
        drainTimeoutMs: 0,
        heartbeatUrl: null,
        publicUrl: null,
        tracing: null,
      },
    )
    assert.deepEqual(warnings, [])
  })

  it("reports all bad values at once, each with its name, what it holds and what is accepted", async () => {
    const { problems } = await read({
      BLOCKWATCHER_DATABASE_URL: "mysql://root:hunter2@db.example/x?password=hunter3",
      BLOCKWATCHER_HOST: "not a host",
      BLOCKWATCHER_PORT: "65536",
      BLOCKWATCHER_PLUGINS_DIR: "/nowhere",
      BLOCKWATCHER_SEEDS_DIR: "package.json",
      BLOCKWATCHER_JOURNAL_DEPTH: "0",
      BLOCKWATCHER_FEED_RETENTION: "1e3",
      BLOCKWATCHER_API_TOKEN: "hunter4 with spaces",
      BLOCKWATCHER_SCRIPTS_DIR: "/nowhere",
      BLOCKWATCHER_EGRESS_ALLOW: "10.0.0.0/8,10.0.0.1,x",
      BLOCKWATCHER_DRAIN_TIMEOUT_MS: "-1",
    })
    assert.deepEqual(problems, [
      'BLOCKWATCHER_DATABASE_URL is "mysql://root:***@db.example/x?***": expected sqlite:PATH (such as sqlite:data/blockwatcher.db), postgres://USER:PASSWORD@HOST:PORT/DATABASE or memory:',
      'BLOCKWATCHER_HOST is "not a host": expected an address or host name of this machine, such as 127.0.0.1 or 0.0.0.0',
      'BLOCKWATCHER_PORT is "65536": expected an integer from 0 to 65535',
      'BLOCKWATCHER_PLUGINS_DIR is "/nowhere": expected a directory that exists',
      'BLOCKWATCHER_SEEDS_DIR is "package.json": expected a directory that exists',
      'BLOCKWATCHER_JOURNAL_DEPTH is "0": expected an integer from 1 to 1000000000',
      'BLOCKWATCHER_FEED_RETENTION is "1e3": expected an integer from 1 to 1000000000',
      "BLOCKWATCHER_API_TOKEN is a value that is not shown: expected printable ASCII characters without spaces, or the variable unset",
      'BLOCKWATCHER_SCRIPTS_DIR is "/nowhere": expected a directory that exists',
      'BLOCKWATCHER_EGRESS_ALLOW is "10.0.0.0/8,10.0.0.1,x": expected comma-separated CIDRs, such as 10.0.0.0/8,192.168.1.7/32; invalid: "10.0.0.1", "x"',
      'BLOCKWATCHER_DRAIN_TIMEOUT_MS is "-1": expected an integer from 0 to 3600000',
    ])
  })

  it("takes the address of a PostgreSQL database, and keeps it to itself", async () => {
    for (const url of ["postgres://user:hunt%40er2@h:5432/d?sslmode=require", "postgresql:///d?host=/run/postgresql"]) {
      const { environment } = await read({ BLOCKWATCHER_DATABASE_URL: url })
      const { database } = environment!
      assert.strictEqual(database.kind === "postgres" && Redacted.value(database.url), url)
      assert.notInclude(inspect(environment), "hunt")
      assert.notInclude(JSON.stringify(environment), "hunt")
    }
  })

  it("says how an address is written that is none, and shows no password whatever it holds", async () => {
    for (const url of [
      "postgres://user:hunt@er2#@h/d",
      "postgresql://user:hunt/er2@h/d",
      "postgres://user:hunter2@h",
      "postgres://user:hunter2",
      "postgres:user:hunter2@h/d",
    ]) {
      const { problems } = await read({ BLOCKWATCHER_DATABASE_URL: url })
      assert.match(problems[0] ?? "", /expected postgres:\/\/USER:PASSWORD@HOST:PORT\/DATABASE/, url)
      assert.notMatch(problems[0]!, /hunt|er2/)
    }
  })

  it("does not take an empty token for no token, which would open the server", async () => {
    const { problems } = await read({ BLOCKWATCHER_API_TOKEN: "" })
    assert.match(problems[0]!, /BLOCKWATCHER_API_TOKEN is empty/)
  })

  it("warns of variables that mean nothing, and says which one was meant", async () => {
    const { warnings } = await read({
      BLOCKWATCHER_PROT: "1",
      BLOCKWATCHER_SOMETHING_ELSE: "2",
      BLOCKWATCHER_PORT: "1",
    })
    assert.deepEqual(warnings.toSorted(), [
      "BLOCKWATCHER_PROT is set but is not a known variable; did you mean BLOCKWATCHER_PORT?",
      "BLOCKWATCHER_SOMETHING_ELSE is set but is not a known variable",
    ])
  })

  it("counts a misspelt variable of access as a setting that is not obeyed", async () => {
    const { environment } = await read({ BLOCKWATCHER_TOKEN_FILE: "/run/secrets/token", BLOCKWATCHER_PROT: "1" })
    assert.deepEqual([...environment!.ignored!.keys()], ["BLOCKWATCHER_TOKEN_FILE"])
  })

  it("takes where traces go from the variables of OpenTelemetry, those of traces before those of all signals", async () => {
    const { environment } = await read({
      OTEL_EXPORTER_OTLP_ENDPOINT: "https://collector.example/otlp/",
      OTEL_EXPORTER_OTLP_PROTOCOL: "http/protobuf",
      OTEL_EXPORTER_OTLP_TRACES_PROTOCOL: "http/json",
      OTEL_EXPORTER_OTLP_HEADERS: "authorization=Bearer%20hunter2, x-team = a",
      OTEL_EXPORTER_OTLP_COMPRESSION: "gzip",
      OTEL_EXPORTER_OTLP_TIMEOUT: "500",
      OTEL_RESOURCE_ATTRIBUTES: "service.name=other,deployment.environment.name=a%2Cb",
      OTEL_SERVICE_NAME: "watcher",
      OTEL_TRACES_SAMPLER: "parentbased_traceidratio",
      OTEL_TRACES_SAMPLER_ARG: "0.25",
      OTEL_BSP_SCHEDULE_DELAY: "",
    })
    const { endpoint, headers, ...rest } = environment!.tracing!
    assert.strictEqual(endpoint.href, "https://collector.example/otlp/v1/traces")
    assert.deepEqual(Redacted.value(headers), { authorization: "Bearer hunter2", "x-team": "a" })
    assert.deepEqual(rest, {
      protocol: "http/json",
      compression: "gzip",
      timeoutMs: 500,
      delayMs: 5_000,
      batchSize: 512,
      serviceName: "watcher",
      resource: { "service.name": "other", "deployment.environment.name": "a,b" },
      share: 0.25,
    })
    assert.notInclude(inspect(environment), "hunter2")
  })

  it("exports no traces unless it is said where to, or that it is to be done", async () => {
    const tracing = async (variables: Record<string, string>) => (await read(variables)).environment!.tracing
    const there = { OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: "http://collector.example/here" }
    assert.strictEqual((await tracing(there))!.endpoint.href, "http://collector.example/here")
    assert.strictEqual(
      (await tracing({ OTEL_TRACES_EXPORTER: "otlp" }))!.endpoint.href,
      "http://localhost:4318/v1/traces",
    )
    assert.isNull(await tracing({ ...there, OTEL_SDK_DISABLED: "true" }))
    assert.isNull(await tracing({ ...there, OTEL_TRACES_EXPORTER: "none" }))
    // What is exported nowhere is not judged.
    assert.isNull(await tracing({ OTEL_EXPORTER_OTLP_PROTOCOL: "grpc", OTEL_SERVICE_NAME: "watcher" }))
  })

  it("warns about unusable OpenTelemetry variables, uses the defaults and shows no secret", async () => {
    const unusable = {
      OTEL_SDK_DISABLED: "maybe",
      OTEL_TRACES_EXPORTER: "otlp,console",
      OTEL_EXPORTER_OTLP_HEADERS: "hunter4",
      OTEL_EXPORTER_OTLP_TRACES_HEADERS: "x-key=hunter5%0a",
      OTEL_EXPORTER_OTLP_TIMEOUT: "10s",
      OTEL_RESOURCE_ATTRIBUTES: "a=%",
      OTEL_TRACES_SAMPLER: "jaeger_remote",
      OTEL_TRACES_SAMPLER_ARG: "2",
    }
    const { environment, warnings } = await read(unusable)
    assert.deepInclude(environment!.tracing, { timeoutMs: 10_000, share: 1, resource: {} })
    assert.sameMembers(
      warnings.map((warning) => warning.split(" ")[0]),
      Object.keys(unusable),
    )
    assert.notInclude(warnings.join(), "hunter")
  })

  it.each([
    ["OTEL_EXPORTER_OTLP_PROTOCOL", "grpc"],
    ["OTEL_TRACES_EXPORTER", "console"],
    ["OTEL_EXPORTER_OTLP_ENDPOINT", "collector.example:4317"],
    ["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "http://user:hunter2@collector.example?key=hunter3"],
  ])("turns traces off with a warning when %s is %s", async (name, value) => {
    const { environment, warnings } = await read({
      OTEL_EXPORTER_OTLP_ENDPOINT: "http://collector.example",
      [name]: value,
    })
    assert.isNull(environment!.tracing)
    assert.include(warnings.at(-1), "traces are not exported")
    assert.notInclude(warnings.join(), "hunter")
  })

  it("does not read the shared OpenTelemetry variables that those for traces override", async () => {
    const { environment, warnings } = await read({
      OTEL_EXPORTER_OTLP_ENDPOINT: "collector.example:4317",
      OTEL_EXPORTER_OTLP_PROTOCOL: "grpc",
      OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: "http://collector.example:4318/v1/traces",
      OTEL_EXPORTER_OTLP_TRACES_PROTOCOL: "http/json",
    })
    const { endpoint, protocol } = environment!.tracing!
    assert.deepEqual([endpoint.port, protocol, warnings], ["4318", "http/json", []])
  })

  it.each(["10.0.0.11", "[fd00::b]"])(
    "ignores the variables of Kubernetes Services at %s, also in client commands",
    async (host) => {
      const link = `tcp://${host}:80`
      const injected = Object.entries({
        SERVICE_HOST: host,
        SERVICE_PORT: "80",
        SERVICE_PORT_HTTP_API: "80",
        PORT: link,
        PORT_80_TCP: link,
        PORT_80_TCP_PROTO: "tcp",
        PORT_80_TCP_PORT: "80",
        PORT_80_TCP_ADDR: host,
      })
      const env = Object.fromEntries(
        ["", "API_", "DATABASE_", "HOST_", "PORT_"].flatMap((service) =>
          injected.map(([name, value]) => [`BLOCKWATCHER_${service}${name}`, value]),
        ),
      )
      const { environment, warnings } = await read(env)
      assert.deepEqual(environment, (await read({})).environment)
      assert.lengthOf(warnings, 1)
      assert.match(warnings[0]!, /^BLOCKWATCHER_PORT is .* Kubernetes Service/)

      const variables = Layer.merge(NodeServices.layer, ConfigProvider.layer(ConfigProvider.fromEnv({ env })))
      const { url } = await Effect.runPromise(Effect.provide(readAddress(Option.none()), variables))
      assert.strictEqual(url, "http://127.0.0.1:4000/graphql")
    },
  )

  it("accepts allowed origins only with a token and without a path", async () => {
    const origins = { BLOCKWATCHER_ALLOWED_ORIGINS: "https://App.example:443/, http://localhost:3000," }
    const { environment } = await read({ ...origins, BLOCKWATCHER_API_TOKEN: "t" })
    assert.deepEqual(environment!.allowedOrigins, ["https://app.example", "http://localhost:3000"])
    assert.include((await read(origins)).problems[0], "needs a token")
    for (const bad of ["app.example", "https://app.example/page", "https://*.example", "null"]) {
      assert.include((await read({ BLOCKWATCHER_ALLOWED_ORIGINS: bad })).problems[0], "expected * or")
    }
  })
})
