/* Measures how long a list's CSV takes to read if a stray cell has made it as wide or as long as a spreadsheet. */
import { readListText } from "../core/base/list-text/read.ts"

const addresses = Array.from({ length: 50 }, (_, i) => `0x${String(i).padStart(40, "a")}`)
const wide = (cell: string, values = addresses) =>
  values.map((value) => `${value}${cell.repeat(16_382 / cell.length)}${cell[0]}x\r\n`).join("")

const TEXTS = {
  commas: wide(","),
  semicolons: wide(";"),
  tabs: wide("\t"),
  "quoted cells": wide(',""'),
  spaces: wide(", "),
  zeros: wide(",0"),
  "hex values": wide(
    ",",
    addresses.map((address) => address.slice(0, 10)),
  ),
  names: wide(
    ",",
    addresses.map(() => '"ann"'),
  ),
  "one stray cell": wide(",").replaceAll(/x(?=\r\n.)/g, ""),
  "empty rows": `${addresses.join(",\n")}${",\n".repeat(410_000)},x`,
  "empty rows of a table": `${addresses.join(",a\n")}${",\n".repeat(410_000)},x`,
}

for (const [name, text] of Object.entries(TEXTS)) {
  const before = process.cpuUsage()
  const { steps, result } = readListText(text)
  steps.forEach(() => {})
  const ms = Math.round(process.cpuUsage(before).user / 1000)
  console.log(`${name}: ${result().values.length} values from ${Math.round(text.length / 1000)} kB in ${ms} ms of CPU`)
}
