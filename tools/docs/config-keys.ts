import type { Schema } from "effect"
import { jsonSchemaOf, type Shape } from "../../core/plugin/config/json-schema.ts"
import { LIST, table } from "./table.ts"

const code = (value: unknown) => `\`${JSON.stringify(value)}\``

const rangeOf = ({ minimum, maximum = Infinity }: Shape): string =>
  maximum < Number.MAX_SAFE_INTEGER ? ` (${minimum ?? "up"} to ${maximum.toLocaleString("en-US")})` : ""

const typesOf = (shape: Shape): Array<string> =>
  shape.anyOf?.flatMap(typesOf) ??
  shape.enum?.map(code) ??
  [shape.type ?? "any"].flat().flatMap((type) => (type === "null" ? [] : [type + rangeOf(shape)]))

/** The keys of a nested object follow its own row, as `parent.key`. */
export const rowsOf = ({ anyOf, properties = {}, required = [] }: Shape, parent?: string): Array<Array<string>> =>
  anyOf?.flatMap((one) => rowsOf(one, parent)) ??
  Object.entries(properties).flatMap(([name, shape]) => {
    const key = parent === undefined ? name : `${parent}.${name}`
    if (shape.description === undefined) throw new Error(`the key ${key} needs a description in its schema`)
    const needed = parent === undefined ? "required" : "required in the object"
    const absent = required.includes(name) ? needed : "default" in shape ? code(shape["default"]) : ""
    return [[`\`${key}\``, [...new Set(typesOf(shape))].join(" or "), absent, shape.description], ...rowsOf(shape, key)]
  })

export const HEAD = ["key", "type", "default", "description"]

interface Plugin {
  readonly name: string
  readonly config: Schema.Top
  readonly sensitive?: ReadonlyArray<string>
}

/** Plugins that share many keys. The table of the `first`, to which `link` leads, describes those keys. */
const FAMILIES = [
  { first: "evm-rpc", link: "[`evm-rpc`](#configuration)", others: ["evm-mempool"] },
  { first: "bitcoin-rpc", link: "[Bitcoin](bitcoin.md)", others: ["solana-rpc"] },
  { first: "nats", link: "[NATS](#nats)", others: ["amqp", "kafka"] },
  { first: "slack", link: "[Slack](#slack)", others: ["discord", "telegram", "teams"] },
]

const configRows = ({ config, sensitive }: Plugin) => rowsOf(jsonSchemaOf(config, sensitive) as Shape)

/** The table of each plugin's keys, under the plugin's name. */
export const configTables = (plugins: ReadonlyArray<Plugin>): Array<[name: string, text: string]> =>
  plugins.map((plugin) => {
    const rows = configRows(plugin)
    const family = FAMILIES.find(({ others }) => others.includes(plugin.name))
    if (family === undefined) return [plugin.name, table(HEAD, rows)]
    const described = new Set(configRows(plugins.find(({ name }) => name === family.first)!).map(String))
    const own = rows.filter((cells) => !described.has(String(cells)))
    const shared = rows.filter((cells) => described.has(String(cells))).map(([key]) => key!)
    const sentence = `${LIST.format(shared)} are as for ${family.link}.`
    return [plugin.name, own.length === 0 ? sentence : `${table(HEAD, own)}\n\n${sentence}`]
  })
