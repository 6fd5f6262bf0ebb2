// export.ts
import { db } from "./db.ts"

const query = "select id, block, address, token as asset, amount from deposits where network = ?"
console.log(JSON.stringify(db.prepare(query).all("eth")))
