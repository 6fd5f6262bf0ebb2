import { NodeServices } from "@effect/platform-node"
import { assert, it } from "@effect/vitest"
import { Effect, FileSystem } from "effect"
import { abiProblems, readGivenAbi } from "../../plugins/sources/evm-rpc/inspection/given-abi.ts"
import { readAbiFile } from "../../server/seeds/abi-files.ts"

const read = Effect.fnUntraced(function* (text: string) {
  const fileSystem = yield* FileSystem.FileSystem
  const path = yield* fileSystem.makeTempFileScoped()
  yield* fileSystem.writeFileString(path, text)
  return yield* readAbiFile(path, "here")
}, Effect.provide(NodeServices.layer))

const INTERFACE = `// SPDX-License-Identifier: MIT
pragma solidity ^0.8.20;

import {IERC20} from './IERC20.sol';

/// @notice The vault's settings.
interface IVault {
    type Fee is uint256;
    event FeeSet(uint256 fee);
    function setFee(
        Fee fee
    ) external;
}
`

it.effect.each([
  ["a Solidity interface", INTERFACE],
  ["one from Windows", `\uFEFF${INTERFACE.replaceAll("\n", "\r\n")}`],
  ["signatures", "event FeeSet(uint fee)\n\nfunction setFee(uint fee)\n"],
] as const)("an ABI file is read: %s", ([, text]) =>
  Effect.map(read(text), (file) => {
    assert("abi" in file, JSON.stringify(file))
    assert.isEmpty(abiProblems(file.abi))
    assert.deepStrictEqual(
      readGivenAbi(file.abi).map(({ signature }) => signature),
      ["FeeSet(uint256)", "setFee(uint256)"],
    )
  }),
)

it.effect.each([
  ["export const abi = [{ type: 'event', name: 'hunter2' }] as const", /TypeScript or JavaScript/],
  ['import { parseAbi } from "viem"\nconst abi = parseAbi(["event hunter2()"])', /TypeScript or JavaScript/],
  ['[{ type: "event", name: "hunter2" }] as const', /TypeScript or JavaScript/],
  ["module.exports = []", /TypeScript or JavaScript/],
  [`${INTERFACE}contract hunter2 is IVault { uint public fee; }`, /source code of a contract/],
  ["@external\ndef hunter2(fee: uint256):\n    pass", /source code of a contract/],
  ["event FeeSet(uint256)\nhunter2(uint256)", /signature without "event" or "function"/],
  ["╭------+-----╮\n| Type | Signature | Selector |\n| event | hunter2() | 0x01 |", /table.*--json/],
  ["<!DOCTYPE html><title>hunter2</title>", /web page/],
  ["0x6080604052", /bytecode/],
  ["- type: event\n  name: hunter2", /YAML/],
  ["KEY=hunter2", /holds no ABI/],
  ['[{ "type": "event" ', /invalid JSON/],
] as const)("another form is named, and not quoted: %j", ([text, form]) =>
  Effect.map(read(text), (file) => {
    assert("problem" in file)
    assert.match(file.problem, form)
    assert.notInclude(file.problem, "hunter2")
  }),
)
