import { builder } from "./builder.ts"
import "./scalars.ts"
import { notingMissingVariables } from "./missing-variables.ts"
import { withScopes } from "./scopes.ts"
import "./schema/caller.ts"
import "./schema/cursor.ts"
import "./schema/network.ts"
import "./schema/rewind.ts"
import "./schema/recheck.ts"
import "./schema/offer.ts"
import "./schema/recognise-node.ts"
import "./schema/server.ts"
import "./schema/monitor.ts"
import "./schema/monitor-draft.ts"
import "./schema/monitor-search.ts"
import "./schema/contract.ts"
import "./schema/selector.ts"
import "./schema/change.ts"
import "./schema/gate.ts"
import "./schema/sink.ts"
import "./schema/activity.ts"
import "./schema/unconfirmed.ts"
import "./schema/values.ts"
import "./schema/fault.ts"
import "./schema/list.ts"
import "./schema/routing.ts"
import "./schema/watch.ts"
import "./schema/monitor-rules.ts"
import "./schema/plugin.ts"
import "./schema/preset.ts"
import "./schema/seeds.ts"
import "./schema/seed-folders.ts"
import "./schema/page-info.ts"
import "./schema/dead-letter.ts"
import "./schema/dead-letter-operations.ts"
import "./schema/match.ts"
import "./schema/match-queries.ts"
import "./schema/acknowledgement.ts"
import "./schema/feed.ts"
import "./schema/firing.ts"
import "./schema/backtest.ts"
import "./schema/explain.ts"
import "./schema/transaction.ts"
import "./schema/rereads.ts"
import "./schema/action-delivery.ts"
import "./schema/action-operations.ts"
import "./schema/action.ts"
import "./schema/audit.ts"

builder.queryType({ description: "Reads resources, matches, dead letters and actions." })
builder.mutationType({
  description: "A mutation returns once its change is stored and queued. Watch `state` to see it take effect.",
})
builder.subscriptionType({
  description: "Live streams. To resume a feed subscription, pass the last `position` you received as `after`.",
})

/** The executable schema, without the typed inputs of plugins. */
export const schema = withScopes(notingMissingVariables(builder.toSchema({ sortSchema: true })))
