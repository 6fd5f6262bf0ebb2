import { Config, Console, Effect } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { monitorsProblem, SCOPES } from "../../access/caller.ts"
import { nameProblem, newToken, readTokens, sha256 } from "../../access/tokens-file.ts"
import { CommandFailed } from "../client/command-failed.ts"
import { withHelp } from "../terminal/help.ts"

/**
 * Whether the tokens file has this name already, since the server would refuse a repeated one. False if the file cannot
 * be read, because it may be on another machine.
 */
const isTaken = Effect.fnUntraced(
  function* (name: string) {
    const tokens = yield* readTokens(yield* Config.String("BLOCKWATCHER_TOKENS_FILE"))
    return tokens.values().some((caller) => caller.name === name)
  },
  Effect.orElseSucceed(() => false),
)

const create = Command.make(
  "new",
  {
    name: Argument.String("NAME").pipe(Argument.withDescription("Who gets the token, as the audit log shows it.")),
    scope: Flag.Literals("scope", SCOPES).pipe(Flag.withDescription("What the token may do.")),
    monitors: Flag.String("monitor").pipe(
      Flag.withMetavar("ID"),
      Flag.withDescription("A monitor that a token with the scope subscribe may read. Repeat it for more."),
      Flag.atLeast(0),
    ),
  },
  Effect.fnUntraced(function* ({ name, scope, monitors }) {
    const problem =
      nameProblem(name) ??
      ((yield* isTaken(name)) ? "is already in BLOCKWATCHER_TOKENS_FILE; choose another, or remove that entry" : null)
    if (problem !== null) return yield* new CommandFailed({ reason: `the name ${JSON.stringify(name)} ${problem}` })
    if (monitorsProblem(scope, monitors.length === 0 ? undefined : monitors) !== null) {
      const reason =
        scope === "subscribe"
          ? "the scope subscribe needs --monitor with the id of a monitor, once for each that the token may read"
          : `the scope ${scope} reads every monitor; remove --monitor, or use --scope subscribe`
      return yield* new CommandFailed({ reason })
    }
    const listed = monitors.length === 0 ? "" : `, "monitors": ${JSON.stringify(monitors)}`
    const secret = newToken()
    yield* Console.log(
      `- { "name": ${JSON.stringify(name)}, "scope": "${scope}"${listed}, "sha256": "${sha256(secret)}" }`,
    )
    // Not on stdout, which is appended to the tokens file.
    return yield* Console.error(
      `The entry belongs in the file that BLOCKWATCHER_TOKENS_FILE names. Its token is shown only now:\n${secret}`,
    )
  }),
).pipe(
  withHelp({
    summary: "Makes a named token.",
    details: "It prints the entry for the tokens file, and the token itself on stderr.",
    examples: [
      "token new alice --scope read",
      "token new storefront --scope subscribe --monitor sales --monitor listings",
    ],
  }),
)

export const token = Command.make("token").pipe(
  Command.withDescription("Makes named API tokens."),
  Command.withSubcommands([create]),
)
