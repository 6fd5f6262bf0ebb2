import type { Holding } from "../../../core/alarms/for-server.ts"
import { Resources } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { pageSize } from "../input.ts"
import { readPage } from "../run.ts"

export const HoldingType = builder.objectRef<Holding>("Holding").implement({
  description: "A coin or token of a watched address, as the monitor that guards it has last read it.",
  fields: (t) => ({
    network: t.exposeID("network", { description: "The id of the holder's network." }),
    address: t.exposeString("address", { description: "The address that holds it." }),
    name: t.exposeString("name", { nullable: true, description: "What messages call the holder." }),
    asset: t.exposeString("asset", { description: "Its symbol, such as USDC. Any token can claim any symbol." }),
    token: t.exposeString("token", { nullable: true, description: "The token's address. Null for a coin or a total." }),
    isTotal: t.boolean({
      description: "Whether it is a vault's total assets, which include its cash and what it has lent out.",
      resolve: ({ isTotal }) => isTotal === true,
    }),
    isUnverified: t.exposeBoolean("isUnverified", { description: "Whether nothing vouches for the token." }),
    balance: t.exposeString("balance", {
      nullable: true,
      description: "The exact balance in whole units, such as `1500.25`. Null if the monitor has not read it.",
    }),
    readAt: t.expose("readAt", { type: "DateTime", nullable: true, description: "The time of that reading's block." }),
    monitor: t.exposeID("monitor", { description: "The id of the monitor that guards it." }),
    warnsAt: t.exposeString("warnsAt", {
      nullable: true,
      description: "The loss at which that monitor warns, in words. Null if it has no such level.",
    }),
    pagesAt: t.exposeString("pagesAt", {
      nullable: true,
      description: "The loss at which it is critical, in words. If `warnsAt` is null too, it has limits of its own.",
    }),
  }),
})

builder.queryField("largestHoldings", (t) =>
  t.field({
    type: [HoldingType],
    description:
      "The largest holdings of all watches. No node is asked and no price is read: coins and tokens with a well-known " +
      "symbol are ordered by a rough guess of their worth, and others follow by their amount.",
    args: { first: t.arg.int({ required: false, defaultValue: 10, description: "How many at most, 1 to 1000." }) },
    resolve: (_, { first }, context) => {
      const count = pageSize(first)
      return readPage(
        context,
        Resources.use(({ largestHoldings }) => largestHoldings(count)),
      )
    },
  }),
)
