import { randomUUID } from "node:crypto"
import { delimiter, dirname, join } from "node:path"
import { Effect, Scope } from "effect"
import { freePort } from "../free-port.ts"
import { launchProgram, temporaryFolder, writeFiles } from "../process.ts"
import { programPath } from "../programs.ts"

/** One scheduler of each kind, which sleeps when it is idle. */
const THRIFTY = "+S 1:1 +SDcpu 1:1 +SDio 2 +A 1 +sbwt none +sbwtdcpu none +sbwtdio none +P 32768 +Q 4096"

export interface RabbitmqOptions {
  /** Further lines of rabbitmq.conf. */
  readonly settings?: Readonly<Record<string, string | number>>
  /** Users, virtual hosts and permissions, in the format of RabbitMQ's exports. */
  readonly definitions: object
}

/** Starts a real RabbitMQ with its own folder and port mapper. It keeps its port and data when it is started again. */
export const startRabbitmq = Effect.fnUntraced(function* ({ settings, definitions }: RabbitmqOptions) {
  const program = programPath("rabbitmq-server")
  const scope = yield* Effect.scope
  const folder = yield* temporaryFolder
  const nextPort = Effect.promise(freePort)
  const [port, mapperPort, nodePort] = yield* Effect.all([nextPort, nextPort, nextPort])
  const cookie = randomUUID()
  const config = {
    "listeners.tcp.1": `127.0.0.1:${port}`,
    load_definitions: join(folder, "definitions.json"),
    "auth_mechanisms.1": "PLAIN",
    "auth_mechanisms.2": "EXTERNAL",
    "disk_free_limit.absolute": "1MB",
    ...settings,
  }
  yield* writeFiles(folder, {
    "rabbitmq.conf": Object.entries(config)
      .map(([key, value]) => `${key} = ${value}\n`)
      .join(""),
    "definitions.json": definitions,
    enabled_plugins: "[rabbitmq_auth_mechanism_ssl].",
    // Without a file, Erlang could ask a name server.
    inetrc: '{lookup, [file]}.\n{host, {127,0,0,1}, ["localhost"]}.\n',
  })
  const env = {
    // conda-forge does not link erl_call into its bin.
    PATH: [dirname(program), join(program, "../../lib/erlang/bin"), process.env["PATH"]].join(delimiter),
    HOME: folder,
    LANG: "C.UTF-8",
    ERL_EPMD_ADDRESS: "127.0.0.1",
    ERL_EPMD_PORT: `${mapperPort}`,
    ERL_INETRC: join(folder, "inetrc"),
    // These also reach the helper that RabbitMQ starts, which would leave a port mapper running.
    ERL_FLAGS: `-start_epmd false -setcookie ${cookie} -kernel inet_dist_use_interface {127,0,0,1}`,
    RABBITMQ_SERVER_ERL_ARGS: THRIFTY,
    RABBITMQ_NODENAME: "rabbit@localhost",
    RABBITMQ_DIST_PORT: `${nodePort}`,
    RABBITMQ_CONF_ENV_FILE: join(folder, "none"),
    RABBITMQ_CONFIG_FILE: join(folder, "rabbitmq.conf"),
    RABBITMQ_ADVANCED_CONFIG_FILE: join(folder, "none.config"),
    RABBITMQ_ENABLED_PLUGINS_FILE: join(folder, "enabled_plugins"),
    RABBITMQ_MNESIA_BASE: join(folder, "data"),
    RABBITMQ_LOG_BASE: folder,
    RABBITMQ_LOGS: "-",
  }
  const launch = (...command: ReadonlyArray<string>) => launchProgram(command, { cwd: folder, env })
  yield* launch("epmd")

  const boot = launch(program).pipe(
    Effect.tap((node) => node.waitUntil("RabbitMQ is up", () => node.output.stdout.includes("startup complete"))),
    Scope.provide(scope),
  )
  let node = yield* boot

  /** Evaluates Erlang in the server, which must give `ok`. Far quicker than rabbitmqctl. */
  const run = Effect.fnUntraced(function* (code: string) {
    const script = `printf '%s.\\n' "$0" | erl_call -address 127.0.0.1:${nodePort} -c ${cookie} -R -e`
    const { ended, output } = yield* launch("sh", "-c", script, code)
    yield* ended
    if (output.stdout.trim() !== "{ok, ok}") return yield* Effect.die(new Error(`${code}: ${JSON.stringify(output)}`))
  }, Effect.scoped)
  const limitMemory = (limit: string) => run(`vm_memory_monitor:set_vm_memory_high_watermark(${limit})`)

  return {
    port,
    /** SIGKILL. */
    kill: Effect.suspend(() => node.kill),
    start: Effect.map(boot, (started) => void (node = started)),
    /** Raises the memory alarm until the scope ends. RabbitMQ then stops reading from connections that publish. */
    alarm: Effect.acquireRelease(limitMemory("{absolute, 1}"), () => limitMemory("0.9")),
    /** Makes a queue of the default virtual host refuse messages beyond this length. */
    limitQueue: (queue: string, length: number) => {
      const limits = `[{<<"max-length">>, ${length}}, {<<"overflow">>, <<"reject-publish">>}]`
      return run(`rabbit_policy:set(<<"/">>, <<"${queue}">>, <<"^${queue}$">>, ${limits}, 0, <<"queues">>, <<"test">>)`)
    },
  }
})

export type Rabbitmq = Effect.Success<ReturnType<typeof startRabbitmq>>
