import { layerSqlite } from "../../../../core/storage/sqlite/layer.ts"
import { storageContract } from "../contract.ts"
import { databaseFiles } from "./files.ts"

const file = databaseFiles()
let files = 0

storageContract("sqlite", () => layerSqlite({ path: file(`${++files}/storage.db`) }))
