import type { MemberValues, ValuePoint, ValueSeries } from "../../../core/history/values/for-server.ts"
import { Resources } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { defined } from "../input.ts"
import { readPage } from "../run.ts"

const ValuePointType = builder.objectRef<ValuePoint>("ValuePoint").implement({
  description: "A number in one sample, or a gap.",
  fields: (t) => ({
    primary: t.expose("primary", { type: "BigInt", description: "On a chain: the block." }),
    time: t.expose("time", { type: "DateTime", description: "Its time. A gap may have that of a point beside it." }),
    value: t.exposeString("value", {
      nullable: true,
      description: "Exactly what was read, without `decimals` applied. Null is a gap: draw no line across it.",
    }),
  }),
})

const ValueSeriesType = builder.objectRef<ValueSeries>("ValueSeries").implement({
  description: "One number of a monitor's samples over time.",
  fields: (t) => ({
    name: t.exposeString("name", { description: "The read or field, such as `assets` or `round.answer`." }),
    decimals: t.exposeInt("decimals", { description: "Divide a value by ten to this power to get it in `unit`." }),
    unit: t.exposeString("unit", { nullable: true, description: "Such as USDC." }),
    points: t.expose("points", {
      type: [ValuePointType],
      description: "At most 1000, oldest first. Thinning keeps the lowest and the highest value of each period.",
    }),
  }),
})

export const MemberValuesType = builder.objectRef<MemberValues>("MemberValues").implement({
  description: "The history of the numbers that a monitor samples, for one of its members.",
  fields: (t) => ({
    key: t.exposeString("key", { nullable: true, description: "Null if the monitor has no members." }),
    label: t.exposeString("label", { nullable: true, description: "The key's name, or else a short form of it." }),
    series: t.expose("series", { type: [ValueSeriesType], description: "One for each of its first 16 numbers." }),
  }),
})

builder.queryField("monitorValues", (t) =>
  t.field({
    type: [MemberValuesType],
    description:
      "The numbers in a monitor's samples, matched or not, since its selector last changed and for up to 90 days. " +
      "It has at most 40 members, and those that passed the predicate last come first.",
    args: {
      monitor: t.arg.id({ description: "The monitor's id." }),
      key: t.arg.string({ required: false, description: "Only this member." }),
      since: t.arg({ type: "DateTime", required: false, description: "Only points of this time or later." }),
      until: t.arg({ type: "DateTime", required: false, description: "Only points of this time or earlier." }),
    },
    resolve: (_, { monitor, key, since, until }, context) =>
      readPage(
        context,
        Resources.use(({ monitorValues }) =>
          monitorValues(monitor, defined({ key, since: since?.getTime(), until: until?.getTime() })),
        ),
      ),
  }),
)
