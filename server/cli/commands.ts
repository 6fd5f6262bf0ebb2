import { Command } from "effect/cli"

/** The loaders of all commands, by heading and name, in the order of --help. */
const GROUPS = {
  "Set up": {
    init: async () => (await import("./init.ts")).init,
    watch: async () => (await import("./watch.ts")).watch,
    unwatch: async () => (await import("./watch.ts")).unwatch,
    add: async () => (await import("./add.ts")).add,
    import: async () => (await import("./import.ts")).importCommand,
  },
  Run: {
    serve: async () => (await import("./serve.ts")).serve,
    devnet: async () => (await import("./devnet.ts")).devnet,
    "devnet-theft": async () => (await import("./devnet-theft.ts")).devnetTheft,
    token: async () => (await import("./token.ts")).token,
  },
  "Operate a running server": {
    status: async () => (await import("./status.ts")).status,
    monitors: async () => (await import("./monitors.ts")).monitors,
    tail: async () => (await import("./tail.ts")).tail,
    explain: async () => (await import("./explain.ts")).explain,
    silence: async () => (await import("./silence.ts")).silence,
    "test-sink": async () => (await import("./test-sink.ts")).testSink,
  },
  "Write monitors and plugins": {
    backtest: async () => (await import("./backtest.ts")).backtest,
    test: async () => (await import("./test.ts")).test,
    check: async () => (await import("./check.ts")).check,
    apply: async () => (await import("./apply.ts")).apply,
    export: async () => (await import("./export.ts")).exportCommand,
    schema: async () => (await import("./schema.ts")).schema,
    plugin: async () => (await import("./plugin.ts")).plugin,
  },
  "Repair deliveries on a running server": {
    reconcile: async () => (await import("./reconcile.ts")).reconcile,
    "dead-letters": async () => (await import("./dead-letters.ts")).deadLetters,
    backfill: async () => (await import("./backfill.ts")).backfill,
    recheck: async () => (await import("./recheck.ts")).recheck,
    rewind: async () => (await import("./rewind.ts")).rewind,
    actions: async () => (await import("./actions.ts")).actions,
  },
  "Maintain the database": {
    backup: async () => (await import("./maintenance.ts")).backup,
    restore: async () => (await import("./maintenance.ts")).restore,
    downgrade: async () => (await import("./maintenance.ts")).downgrade,
    vacuum: async () => (await import("./maintenance.ts")).vacuum,
  },
}

type Loaders<Group> = Group extends unknown ? Group[keyof Group] : never

const ALL = Object.entries<Readonly<Record<string, Loaders<(typeof GROUPS)[keyof typeof GROUPS]>>>>(GROUPS).flatMap(
  ([group, loaders]) => Object.entries(loaders).map(([name, load]) => ({ group, name, load })),
)

/** The command line for these arguments. If they start with a command's name, only that command is loaded. */
export const loadCommands = async (args: ReadonlyArray<string> = []) => {
  // The script of completions covers every command, wherever its flag stands.
  const named = args.some((arg) => arg.startsWith("--completions")) ? [] : ALL.filter(({ name }) => name === args[0])
  const groups = await Promise.all(
    Array.from(
      Map.groupBy(named.length > 0 ? named : ALL, ({ group }) => group),
      async ([group, own]) => ({ group, commands: await Promise.all(own.map(({ load }) => load())) }),
    ),
  )
  return Command.make("blockwatcher").pipe(
    Command.withDescription("Watches chains and delivers what matches, at least once."),
    Command.withSubcommands(groups),
  )
}
