import { Effect } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { withHelp } from "../../terminal/help.ts"
import { yesFlag } from "../../terminal/questions.ts"

const optional = (name: string, description: string) =>
  Flag.String(name).pipe(Flag.withDescription(description), Flag.optional)

const places = {
  network: optional("network", "The network's id, for addresses that name no chain. Not needed if only one fits."),
  seeds: optional("seeds", "The seeds directory. By default BLOCKWATCHER_SEEDS_DIR."),
}

export const watch = Command.make(
  "watch",
  {
    addresses: Argument.String("ADDRESS").pipe(
      Argument.withDescription(
        "A contract or wallet: 0x…, eth:0x…, or a link to it in an explorer or in Safe. By default, the addresses for which blockwatcher add wrote monitors.",
      ),
      Argument.variadic(),
    ),
    from: optional("from", "A table with rows of address, name and chain, such as Safe's address book.").pipe(
      Flag.withMetavar("FILE"),
    ),
    abi: optional(
      "abi",
      "The ABI of these addresses: a bare one, the JSON of Foundry, Hardhat or Etherscan, or a Solidity interface. Keep the file, because the watch stores only its path.",
    ).pipe(Flag.withMetavar("FILE")),
    ...places,
    yes: yesFlag("Asks nothing. The watch replaces monitors from blockwatcher add, unless you edited them."),
  },
  (options) =>
    Effect.flatMap(
      Effect.promise(() => import("./run.ts")),
      ({ runWatch }) => runWatch(options),
    ),
).pipe(
  withHelp({
    summary: "Watches your addresses, with monitors that the server keeps current.",
    details: "It adds the addresses to a watch's seed file, and needs no running server.",
    examples: ["watch ADDRESS", "watch ADDRESS --abi out/Vault.sol/Vault.json", "watch --from addresses.csv"],
  }),
)

export const unwatch = Command.make(
  "unwatch",
  {
    address: Argument.String("ADDRESS").pipe(
      Argument.withDescription("A watched address, in any form that blockwatcher watch accepts."),
    ),
    ...places,
    yes: yesFlag("Does not ask for confirmation."),
  },
  (options) =>
    Effect.flatMap(
      Effect.promise(() => import("./unwatch.ts")),
      ({ runUnwatch }) => runUnwatch(options),
    ),
).pipe(
  withHelp({
    summary: "Stops watching an address.",
    details: "It removes the address and its monitors from the watch. It needs no running server.",
    examples: ["unwatch ADDRESS"],
  }),
)
