import { assert, it } from "vitest"
import { readPasted, readUploaded, strayValues } from "../../server/console/app/pages/lists/pasted.ts"

const pastedValues = (text: string) => readPasted(text).values

it("reads the same values from every way to paste them", () => {
  for (const text of [
    "0xa1\n0xB2",
    "\ufeff0xa1\r\n\r\n 0xB2\u200b \r\n",
    "0xa1, 0xB2,",
    '"0xa1",\n“0xB2”\n""',
    "0xa1 0xB2; 0xa1",
    "# customers, new\n0xa1\t0xB2",
  ])
    assert.deepEqual(pastedValues(text), ["0xa1", "0xB2"], JSON.stringify(text))
  assert.deepEqual(pastedValues("Wrapped Ether, a;b"), ["Wrapped Ether", "a;b"])
  assert.deepEqual(pastedValues(" \n,"), [])
})

it("refuses what is almost an address, and says on which line", () => {
  const address = `0x${"a1".repeat(20)}`
  assert.match(readPasted(address.slice(0, -1)).errors.join(), /^line 1: .* has 39 digits/)
  assert.match(readPasted(`${address}\r\n\r\n${address}0`).errors.join(), /^line 3: .* has 41 digits/)
  assert.match(readPasted(address.replace("1", "O")).errors.join(), /is not hex/)
})

it("reads a table as a seed file is read, and says what it skips", () => {
  for (const text of ["address,label,added\n0xa1,Alice,2026-01-31", "Alice\t0xa1", 'name;address\n"A, B";0xa1']) {
    assert.deepEqual(pastedValues(text), ["0xa1"])
    assert.match(readPasted(text).notes.join(), /only column \d/)
  }
  for (const text of ["from,to\n0xa1,0xb2", "0xa1,0xb2\n0xc3,0xd4", "1,Alice\n2,Bob"]) {
    assert.isEmpty(pastedValues(text))
    assert.include(readPasted(text).errors[0], "several columns")
  }
  for (const text of ["#1,0xa1\n#2,0xb2", "#1,0xa1\n0xb2"])
    assert.include(readPasted(text).errors[0], "would drop 0xa1")
})

it("reads several pasted rows exactly as it reads them in a file", async () => {
  for (const text of [
    "0xa1\n#N/A\n0xb2",
    "0xa1\n#REF!",
    "#N/A",
    "0xa1\t0xb2\n0xc3\t",
    "0xa1,0xb2\n,0xc3",
    "1\n1.23E+21",
  ]) {
    const pasted = readPasted(text)
    assert.deepEqual(pasted, await readUploaded(new Blob([text])), JSON.stringify(text))
    assert.isNotEmpty([...pasted.errors, ...pasted.notes], JSON.stringify(text))
  }
})

it("reads a file as spreadsheets save it, and refuses what they have damaged", async () => {
  const read = (text: string, encoding?: BufferEncoding) => readUploaded(new Blob([Buffer.from(text, encoding)]))
  for (const file of [
    read("\ufeffaddress\r\n0xa1\r\n0xb2\r\n"),
    read("\ufeffname\taddress\r\nA\t0xa1\r\nB\t0xb2"),
    read('sep=;\nname;address\nJürgen;="0xa1"\nB;0xb2', "latin1"),
  ])
    assert.deepEqual((await file).values, ["0xa1", "0xb2"])
  assert.deepEqual((await read("id\n1\n2")).values, ["1", "2"])
  assert.match((await read("1\n1.23E+21")).errors.join(), /rounded.*line 2/)
  assert.match((await read("PK\u0003\u0004")).errors.join(), /save it as CSV/)
  assert.match((await read("\ufeff0xa1\r\n", "utf16le")).errors.join(), /save the file as UTF-8/)
  assert.match((await read("")).errors.join(), /no values/)
})

it("finds other words among hex values", () => {
  assert.deepEqual(strayValues(pastedValues("0xa1\nAlice")), ["Alice"])
  assert.deepEqual(strayValues(["1", "USDC"]), [])
})

it("reads a JSON array, pasted or uploaded, and refuses other JSON by its name", async () => {
  for (const space of [0, 2])
    for (const read of [async (text: string) => readPasted(text), (text: string) => readUploaded(new Blob([text]))]) {
      const readJson = (json: unknown) => read(JSON.stringify(json, null, space))
      assert.deepEqual((await readJson(["0xa1", "0xB2"])).values, ["0xa1", "0xB2"])
      assert.deepEqual((await readJson(["Wrapped Ether", "Gold"])).values, ["Wrapped Ether", "Gold"])
      const tokens = await readJson({ name: "Tokens", tokens: [{ chainId: 1, address: "0xa1" }] })
      assert.isEmpty(tokens.values)
      assert.include(tokens.errors.join(), "is a token list")
      assert.include((await readJson({ values: ["Gold"] })).errors.join(), "is JSON, but")
    }
})
