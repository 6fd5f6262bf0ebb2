import { Effect } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { NETWORK_PURPOSES } from "../../../../core/plugin/for-server.ts"
import { withHelp } from "../../terminal/help.ts"
import { DESTINATION_NAMES } from "./destinations.ts"
import { setFlag, yesFlag } from "../../terminal/questions.ts"
import { onDisk } from "../../flags/output-path.ts"

export const init = Command.make(
  "init",
  {
    dir: onDisk(Argument.String("DIR")).pipe(
      Argument.withDescription("The seeds directory. By default BLOCKWATCHER_SEEDS_DIR, or else my-seeds."),
      Argument.optional,
    ),
    rpcUrl: Flag.String("rpc-url").pipe(
      Flag.withDescription("The node's URL, or a reference to it such as env:RPC_URL."),
      Flag.optional,
    ),
    purpose: Flag.Literals("for", NETWORK_PURPOSES).pipe(
      Flag.withDescription(
        "What the network is for. With alerts, messages are sent at once. With deposits, they wait until their block is final.",
      ),
      Flag.optional,
    ),
    destination: Flag.Literals("destination", DESTINATION_NAMES).pipe(
      Flag.withDescription("Where messages and faults go."),
      Flag.optional,
    ),
    set: setFlag("A key of the destination's config, such as url=https://… or token=env:NAME. Repeat it for more."),
    heartbeatUrl: Flag.String("heartbeat-url").pipe(
      Flag.withDescription(
        "The ping URL of a service that alerts you when the server's requests stop. It goes into .env.",
      ),
      Flag.optional,
    ),
    network: Flag.String("network").pipe(
      Flag.withDescription("The network's id. By default the chain's name."),
      Flag.optional,
    ),
    yes: yesFlag("Asks nothing. Without --destination, messages go to the log."),
  },
  (options) =>
    Effect.flatMap(
      Effect.promise(() => import("./run.ts")),
      ({ runInit }) => runInit(options),
    ),
).pipe(
  withHelp({
    summary: "Writes the seed files for a node and a destination.",
    details: "Their secrets go into .env.",
    examples: ["init", "init --rpc-url https://NODE --for alerts --destination slack --set url=https://HOOK"],
  }),
)
