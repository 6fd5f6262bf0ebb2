// SPDX-License-Identifier: MIT
// Contracts that move the chain's coin. `node tools/compile-contracts.ts` compiles them into Payments.json.
pragma solidity ^0.8.0;

/// Runs the steps that it is given, also in its constructor, and goes on after a step that fails.
contract Payer {
    enum Op { Call, CallCode, DelegateCall, Create, Create2, SelfDestruct, Revert }

    struct Step {
        Op op;
        address to;
        uint256 value;
        bytes data;
    }

    constructor(Step[] memory steps) payable {
        run(steps);
    }

    receive() external payable {}

    function note(uint256 id) external payable {}

    /// Pays one wei to each of `count` consecutive addresses.
    function spread(uint160 first, uint160 count) external {
        for (uint160 i = 0; i < count; i++) payable(address(first + i)).transfer(1);
    }

    function run(Step[] memory steps) public payable {
        for (uint256 i = 0; i < steps.length; i++) {
            (Op op, address to, uint256 value, bytes memory data) = (steps[i].op, steps[i].to, steps[i].value, steps[i].data);
            assembly {
                let start := add(data, 32)
                switch op
                case 0 { pop(call(gas(), to, value, start, mload(data), 0, 0)) }
                case 1 { pop(callcode(gas(), to, value, start, mload(data), 0, 0)) }
                case 2 { pop(delegatecall(gas(), to, start, mload(data), 0, 0)) }
                case 3 { pop(create(value, start, mload(data))) }
                case 4 { pop(create2(value, start, mload(data), i)) }
                case 5 { selfdestruct(to) }
                default { revert(0, 0) }
            }
        }
    }
}

/// A deposit address that runs the code of another contract.
contract WalletProxy {
    address private immutable implementation;

    constructor(address code) {
        implementation = code;
    }

    fallback() external payable {
        (bool ok, ) = implementation.delegatecall(msg.data);
        require(ok);
    }
}
