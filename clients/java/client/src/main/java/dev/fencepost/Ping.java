package dev.fencepost;

import com.google.protobuf.ByteString;
import com.google.protobuf.Empty;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.UnknownFieldSet;
import dev.fencepost.v1.ListRequest;
import io.grpc.MethodDescriptor;
import io.grpc.protobuf.ProtoUtils;

/** Makes a linearizable read that the principal's roles allow. A denial would prove no quorum, and would be audited. */
final class Ping {
  /** The client needs only these two fields of ClusterService, so it has no generated code for that service. */
  private static final int CALLER = 20;
  private static final int READABLE_PREFIXES = 2;

  private static final MethodDescriptor.Marshaller<Empty> UNTYPED = ProtoUtils.marshaller(Empty.getDefaultInstance());
  private static final Rpc<Empty, Empty> GET_STATUS = new Rpc<>(
      MethodDescriptor.newBuilder(UNTYPED, UNTYPED)
          .setType(MethodDescriptor.MethodType.UNARY)
          .setFullMethodName("fencepost.v1.ClusterService/GetStatus")
          .build(),
      status -> null, null, null);

  private Ping() {}

  static void run(Retry retry, long timeoutMs) throws InterruptedException {
    long endsAt = Clock.ms() + timeoutMs;
    var status = retry.call(GET_STATUS, Empty.getDefaultInstance(), timeoutMs).body();
    var read = ListRequest.newBuilder().setPrefix(readablePrefix(status)).setPageSize(1).build();
    retry.call(Rpc.LIST, read, endsAt - Clock.ms());
  }

  /** A node without an access file names no caller, and allows the empty prefix. */
  private static String readablePrefix(Empty status) {
    try {
      return first(UnknownFieldSet.parseFrom(first(status.getUnknownFields(), CALLER)), READABLE_PREFIXES).toStringUtf8();
    } catch (InvalidProtocolBufferException error) {
      throw FencepostException.unexpected("An endpoint responded without the status of a Fencepost node: " + error);
    }
  }

  private static ByteString first(UnknownFieldSet message, int field) {
    return message.getField(field).getLengthDelimitedList().stream().findFirst().orElse(ByteString.EMPTY);
  }
}
