import { Effect } from "effect"
import { layerSqlite } from "../../../../core/index.ts"
import { databaseFile } from "../../../support/runtime.ts"
import { declarations } from "./declarations.ts"
import { overlaps } from "./overlaps.ts"

const newStorage = Effect.map(databaseFile, (path) => layerSqlite({ path }))
overlaps(newStorage)
declarations(newStorage)
