// SPDX-License-Identifier: MIT
pragma solidity ^0.8.0;

/// Accepts any call, and then does what the end of its input says: a script, followed by the script's length.
contract Scripted {
    struct Log {
        Scripted emitter;
        bytes32[] topics;
        bytes data;
    }

    fallback() external payable {
        uint256 end = msg.data.length - 32;
        uint256 length = uint256(bytes32(msg.data[end:]));
        (Log[] memory logs, bool reverts) = abi.decode(msg.data[end - length:end], (Log[], bool));
        for (uint256 i = 0; i < logs.length; i++) logs[i].emitter.write(logs[i].topics, logs[i].data);
        require(!reverts);
    }

    function write(bytes32[] memory topics, bytes memory data) external {
        assembly {
            let start := add(data, 32)
            let size := mload(data)
            let first := mload(add(topics, 32))
            let second := mload(add(topics, 64))
            switch mload(topics)
            case 0 { log0(start, size) }
            case 1 { log1(start, size, first) }
            case 2 { log2(start, size, first, second) }
            case 3 { log3(start, size, first, second, mload(add(topics, 96))) }
            default { log4(start, size, first, second, mload(add(topics, 96)), mload(add(topics, 128))) }
        }
    }
}
