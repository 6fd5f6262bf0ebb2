// SPDX-License-Identifier: MIT
// The contract of random call trees. `node tools/compile-contracts.ts` compiles it into Trees.json.
pragma solidity ^0.8.0;

/// Runs the steps that it is given, also in its constructor. It logs each payment that it makes, and the EVM drops the
/// logs of whatever reverts, so receipts show what moved without any trace.
contract Actor {
    enum Op { Call, CallCode, DelegateCall, StaticCall, Create, Create2, SelfDestruct, Revert, Invalid, OutOfGas }
    enum Target { Given, Self, Caller, Created }
    enum Amount { Given, Received, Balance, Half }

    struct Step {
        Op op;
        Target target;
        address to;
        Amount amount;
        uint256 value;
        /// 0 for half of what is left.
        uint256 gas;
        /// Whether this frame goes on if the step fails.
        bool catches;
        bytes data;
    }

    event Paid(address to, uint256 value);
    event Destructs(address to, uint256 value);

    constructor(Step[] memory steps) payable {
        run(steps);
    }

    receive() external payable {}

    function run(Step[] memory steps) public payable {
        address created = address(this);
        for (uint256 i = 0; i < steps.length; i++) {
            Step memory step = steps[i];
            address to = [step.to, address(this), msg.sender, created][uint256(step.target)];
            uint256 value = [step.value, msg.value, address(this).balance, address(this).balance / 2][uint256(step.amount)];
            if (step.op == Op.SelfDestruct) {
                emit Destructs(to, address(this).balance);
                assembly { selfdestruct(to) }
            }
            uint256 result = execute(step.op, step.gas == 0 ? gasleft() / 2 : step.gas, to, value, step.data);
            require(result != 0 || step.catches);
            if (result == 0) continue;
            bool creates = step.op == Op.Create || step.op == Op.Create2;
            if (creates) to = created = address(uint160(result));
            if (value > 0 && (creates || step.op == Op.Call)) emit Paid(to, value);
        }
    }

    /// Returns 0 on failure, and the address of a new contract.
    function execute(Op op, uint256 limit, address to, uint256 value, bytes memory data) private returns (uint256 result) {
        assembly {
            let start := add(data, 32)
            switch op
            case 0 { result := call(limit, to, value, start, mload(data), 0, 0) }
            case 1 { result := callcode(limit, to, value, start, mload(data), 0, 0) }
            case 2 { result := delegatecall(limit, to, start, mload(data), 0, 0) }
            case 3 { result := staticcall(limit, to, start, mload(data), 0, 0) }
            case 4 { result := create(value, start, mload(data)) }
            case 5 { result := create2(value, start, mload(data), 0) }
            case 7 { revert(0, 0) }
            case 8 { invalid() }
            default { mstore(0xffffffff, 1) }
        }
    }
}
