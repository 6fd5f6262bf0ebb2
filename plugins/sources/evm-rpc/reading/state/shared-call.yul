// Makes many reads in one eth_call. It runs as creation code, so it needs no contract on the chain.
// `node tools/compile-contracts.ts` compiles it into shared-call.json.
//
// Input, after the code, for each read: address (20 bytes), length (2), call data.
// Output: a marker (8 bytes), then for each read: status (1), length (3), returned data.
// Status: 0 reverted, 1 returned, 2 returned too much for a shared call.
// The output ends early when gas or room runs out.
object "SharedCall" {
  code {
    let gasPerRead := 10000000
    let gasReserve := 100000
    let maxAnswer := 16384
    let maxOutput := 262144

    let size := sub(codesize(), datasize("SharedCall"))
    codecopy(0, datasize("SharedCall"), size)
    mstore(size, "bw:reads")
    let end := add(size, 8)

    for { let next := 0 } and(lt(next, size), lt(sub(end, size), maxOutput)) {} {
      let before := gas()
      if lt(before, mul(gasReserve, 2)) { break }
      // A call can pass on only 63/64 of the gas.
      let allowed := sub(sub(before, gasReserve), div(before, 64))
      if gt(allowed, gasPerRead) { allowed := gasPerRead }

      let head := mload(next)
      let length := and(shr(80, head), 0xffff)
      let status := staticcall(allowed, shr(96, head), add(next, 22), length, 0, 0)
      // With its full gas limit, the read might have given another answer.
      if and(lt(allowed, gasPerRead), gt(sub(before, gas()), div(allowed, 2))) { break }

      let returned := mul(status, returndatasize())
      if gt(returned, maxAnswer) {
        status := 2
        returned := 0
      }
      mstore(end, or(shl(248, status), shl(224, returned)))
      returndatacopy(add(end, 4), 0, returned)
      end := add(end, add(4, returned))
      next := add(next, add(22, length))
    }

    // Returned data would count as contract code, which is limited to 24,576 bytes.
    revert(size, sub(end, size))
  }
}
