import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { CliError, CliOutput, Command } from "effect/cli"
import { loadCommands } from "../../../server/cli/commands.ts"
import { commandsBelow } from "../../../tools/docs/commands.ts"

const PARSED = "parsed"

/** Why a command line is refused. No command runs, because a line that parses is refused too. */
const verdictOn = Effect.fnUntraced(function* (line: string) {
  const root = Command.validate(yield* Effect.promise(() => loadCommands()), () =>
    Effect.fail(new CliError.ValidationError({ message: PARSED })),
  )
  const reasons: Array<string> = []
  yield* Command.runWith(root, { version: "" })(line.split(" ").slice(1)).pipe(
    Effect.provideService(CliOutput.Presenter, {
      present: (event) =>
        Effect.sync(() => {
          if (event._tag === "InvalidInvocation") reasons.push(...event.errors.map(({ message }) => message))
        }),
    }),
    Effect.ignore,
  )
  return reasons.join()
}, Effect.provide(NodeServices.layer))

it.live("every command that takes input has examples in its help, and they parse", () =>
  Effect.gen(function* () {
    assert.strictEqual(yield* verdictOn("blockwatcher token new alice --scope read"), PARSED)
    assert.include(yield* verdictOn("blockwatcher token new alice --scope all"), "--scope")
    for (const { path, help, rows } of yield* Effect.promise(() => commandsBelow([]))) {
      const { examples = [] } = help
      if (rows.length > 0) assert.isNotEmpty(examples, path.join(" "))
      for (const { command } of examples) {
        assert.deepStrictEqual(command.split(" ").slice(1, path.length + 1), path)
        assert.strictEqual(yield* verdictOn(command), PARSED, command)
      }
    }
  }),
)
