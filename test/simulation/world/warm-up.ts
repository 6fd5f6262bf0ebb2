/*
 * Does what the product does only once in a process, such as its lazy imports. It would otherwise fall into whichever seed comes first, and change the
 * order of that seed's work.
 */
import { Effect } from "effect"
import "../../../core/actions/store/create-tables.ts"
import "../../../core/definitions/seeds/json.ts"
import "../../../core/plugin/egress/paths.ts"
import "../../../core/services/runtime-layer.ts"
import "../../../core/storage/sqlite/service.ts"
import "../../../plugins/sinks/pagerduty/sink.ts"
import { layerSqlite, Storage } from "../../../core/index.ts"
import { inWorld } from "./world.ts"

// Only the first database is migrated, and only the first ORM loads what it needs to find entities.
const openOrm = Storage.use(({ orm }) => orm({ entities: [], discovery: { warnWhenNoEntities: false } }))
await inWorld(0, "fast", () =>
  openOrm.pipe(Effect.scoped, Effect.provide(layerSqlite({ path: ":memory:" })), Effect.runPromise),
)
