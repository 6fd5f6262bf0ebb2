import type { Acknowledgement } from "../../../core/model/for-server.ts"
import { Feed, type Unacknowledged, type UnacknowledgedGroup } from "../../../core/services/for-server.ts"
import { batchedDetail } from "../batches.ts"
import { builder } from "../builder.ts"
import { defined, pageSize } from "../input.ts"
import { arg, mutation } from "../mutation.ts"
import { NOT_SHARED } from "../projection.ts"
import { readPage } from "../run.ts"
import { filterArgs, filterOf } from "./match-filter.ts"
import { type MatchNode, MatchType } from "./match.ts"

const AcknowledgementType = builder.objectRef<Acknowledgement>("Acknowledgement").implement({
  description: "Says that somebody has seen a match.",
  fields: (t) => ({
    by: t.exposeString("by", { description: "Who it was, as the audit log names them." }),
    at: t.expose("at", { type: "DateTime", description: "When they acknowledged it." }),
    comment: t.exposeString("comment", { nullable: true, description: "What they wrote." }),
  }),
})

const stateOf = batchedDetail((matches: ReadonlyArray<MatchNode>) => Feed.use((feed) => feed.acknowledgements(matches)))

builder.objectFields(MatchType, (t) => ({
  acknowledgement: t.field({
    type: AcknowledgementType,
    nullable: true,
    description: "Who acknowledged it. A resolution, or a reminder without `update`, shows that of its firing match.",
    extensions: NOT_SHARED,
    resolve: async (match, _, context, info) => (await stateOf(context, info, match)).acknowledgement,
  }),
  needsAcknowledgement: t.boolean({
    description:
      "False once it is acknowledged or retracted, or pruned without an open alert. Its severity does not matter.",
    extensions: NOT_SHARED,
    resolve: async (match, _, context, info) => (await stateOf(context, info, match)).isNeeded,
  }),
}))

const GroupType = builder.objectRef<UnacknowledgedGroup>("UnacknowledgedGroup").implement({
  description: "The matches of one critical monitor that nobody has acknowledged.",
  fields: (t) => ({
    monitor: t.id({ description: "The monitor's id.", resolve: ({ newest }) => newest.match.monitor }),
    count: t.exposeInt("count", { description: "How many there are, up to 100." }),
    hasMore: t.exposeBoolean("hasMore", { description: "Whether there are more than `count`." }),
    newest: t.field({
      type: MatchType,
      description: "The one that was found last.",
      resolve: ({ newest: { match, ...rest } }) => ({ ...match, ...rest }),
    }),
  }),
})

const UnacknowledgedType = builder.objectRef<Unacknowledged>("Unacknowledged").implement({
  description: "The critical matches that nobody has acknowledged.",
  fields: (t) => ({
    groups: t.expose("groups", { type: [GroupType], description: "One for each monitor, the latest to match first." }),
    hasMore: t.exposeBoolean("hasMore", { description: "Whether further monitors have some." }),
    cursor: t.exposeString("cursor", { description: "Pass it to `acknowledge` as `upTo`, without `network`." }),
  }),
})

builder.queryField("unacknowledged", (t) =>
  t.field({
    type: UnacknowledgedType,
    description:
      "The critical matches that nobody has acknowledged, by monitor. It is cheap enough to poll. When old " +
      "matches are pruned, each monitor's 100 oldest and 100 newest of these are kept.",
    args: { first: t.arg.int({ required: false, defaultValue: 50, description: "How many monitors, 1 to 1000." }) },
    resolve: (_, { first }, context) => {
      const size = pageSize(first)
      return readPage(
        context,
        Feed.use((feed) => feed.unacknowledged(size)),
      )
    },
  }),
)

mutation("acknowledge", {
  scope: "operate",
  type: "Int",
  description:
    "Records that the caller has seen one match, or all that a filter selects. Returns how many had not been " +
    "acknowledged before; the others keep their acknowledgement. It changes no alert or delivery. Acknowledging the " +
    "match that fired an alert covers its reminders and its resolution, but not its updates. A match that is retracted and " +
    "found again must be acknowledged again.",
  args: {
    match: arg.id({
      required: false,
      description:
        "The id of one match, in place of a filter. It also finds the pruned match of an alert that is still open.",
    }),
    comment: arg.string({ required: false, description: "A note for others, of up to 1000 characters." }),
    ...filterArgs(),
    upTo: arg.string({
      required: false,
      description:
        "Leaves out what was found after you looked: the `endCursor` of `matches`, or the `cursor` of `unacknowledged`.",
    }),
  },
  resolve: ({ match, comment, upTo, ...filter }) => {
    const request = { ...filterOf(filter), ...defined({ match, comment, upTo }) }
    return Feed.use((feed) => feed.acknowledge(request))
  },
})
