import { Resources } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { readPage } from "../run.ts"

builder.queryField("describeSelector", (t) =>
  t.field({
    type: "JSON",
    description:
      "What a predicate can use: `fields` (`path`, `type`, `optional`), `functions` (`name`, `receiver`, `signature`, " +
      "`result`), the ids of `lists`, and `hints` on how to get further fields. It contacts no node.",
    args: {
      network: t.arg.id({ description: "The network whose plugin reads the selector." }),
      selector: t.arg({ type: "JSON", description: "The selector, as in `MonitorInput`." }),
    },
    resolve: (_, { network, selector }, context) =>
      readPage(
        context,
        Resources.use((resources) => resources.describeSelector(network, selector)),
      ),
  }),
)
