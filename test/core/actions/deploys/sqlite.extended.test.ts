import { Effect } from "effect"
import { layerSqlite } from "../../../../core/index.ts"
import { databaseFile } from "../../../support/runtime.ts"
import { overlaps } from "./overlaps.ts"

overlaps(Effect.map(databaseFile, (path) => layerSqlite({ path })))
