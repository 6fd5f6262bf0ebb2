import { Effect } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { withHelp } from "../../terminal/help.ts"
import { setFlag, yesFlag } from "../../terminal/questions.ts"

const optional = (name: string, description: string) =>
  Flag.String(name).pipe(Flag.withDescription(description), Flag.optional)

export const add = Command.make(
  "add",
  {
    subject: Argument.String("ADDRESS").pipe(
      Argument.withDescription("A contract or wallet: 0x…, eth:0x…, or a link to it in an explorer or in Safe."),
      Argument.optional,
    ),
    preset: optional("preset", "Uses this preset instead of offering a choice."),
    set: setFlag(
      "A preset's value, such as trusted=ADDRESS,ADDRESS or amount=250000. Repeat it for more. Later runs keep it, until you set another value or an empty one.",
    ),
    yes: yesFlag(
      "Skips the prompts, and uses every preset that fits, except those that need a value or would match too often.",
    ),
    network: optional("network", "The network's id. Not needed if the seeds have only one."),
    seeds: optional("seeds", "The seeds directory. By default BLOCKWATCHER_SEEDS_DIR."),
    address: optional("address", "The same as ADDRESS."),
  },
  (options) =>
    Effect.flatMap(
      Effect.promise(() => import("./run.ts")),
      ({ runAdd }) => runAdd(options),
    ),
).pipe(
  withHelp({
    summary: "Writes monitors for an address as files that you can edit.",
    details: "It finds out what the address is, and offers the presets that fit. It needs no running server.",
    examples: ["add ADDRESS", "add ADDRESS --preset large-transfer --set amount=250000"],
  }),
)
