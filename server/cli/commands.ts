import { Command } from "effect/cli"

/** By name, in the order of --help. */
const COMMANDS = {
  init: async () => (await import("./init.ts")).init,
  watch: async () => (await import("./watch.ts")).watch,
  unwatch: async () => (await import("./watch.ts")).unwatch,
  add: async () => (await import("./add.ts")).add,
  serve: async () => (await import("./serve.ts")).serve,
  devnet: async () => (await import("./devnet.ts")).devnet,
  "devnet-theft": async () => (await import("./devnet-theft.ts")).devnetTheft,
  status: async () => (await import("./status.ts")).status,
  tail: async () => (await import("./tail.ts")).tail,
  monitors: async () => (await import("./monitors.ts")).monitors,
  silence: async () => (await import("./silence.ts")).silence,
  check: async () => (await import("./check.ts")).check,
  schema: async () => (await import("./schema.ts")).schema,
  test: async () => (await import("./test.ts")).test,
  export: async () => (await import("./export.ts")).exportCommand,
  apply: async () => (await import("./apply.ts")).apply,
  backtest: async () => (await import("./backtest.ts")).backtest,
  import: async () => (await import("./import.ts")).importCommand,
  explain: async () => (await import("./explain.ts")).explain,
  backfill: async () => (await import("./backfill.ts")).backfill,
  plugin: async () => (await import("./plugin.ts")).plugin,
  token: async () => (await import("./token.ts")).token,
  "dead-letters": async () => (await import("./dead-letters.ts")).deadLetters,
  actions: async () => (await import("./actions.ts")).actions,
  "test-sink": async () => (await import("./test-sink.ts")).testSink,
  recheck: async () => (await import("./recheck.ts")).recheck,
  rewind: async () => (await import("./rewind.ts")).rewind,
  backup: async () => (await import("./maintenance.ts")).backup,
  restore: async () => (await import("./maintenance.ts")).restore,
  downgrade: async () => (await import("./maintenance.ts")).downgrade,
  vacuum: async () => (await import("./maintenance.ts")).vacuum,
}

/** The command line for these arguments. If they start with a command's name, only that command is loaded. */
export const loadCommands = async (args: ReadonlyArray<string> = []) => {
  const all = Object.entries(COMMANDS)
  // The script of completions covers every command, wherever its flag stands.
  const named = args.some((arg) => arg.startsWith("--completions")) ? [] : all.filter(([name]) => name === args[0])
  const commands = await Promise.all((named.length > 0 ? named : all).map(([, load]) => load()))
  return Command.make("blockwatcher").pipe(
    Command.withDescription("Watches chains and delivers what matches, at least once."),
    Command.withSubcommands(commands),
  )
}
